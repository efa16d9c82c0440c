"""The names of what a reproduction stores beside the folders of its suites."""

SCORECARD = "scorecard.json"
COMMANDS = "commands.txt"
OPTIONS_FILE = "kind.json"
MESSAGES = "messages"
