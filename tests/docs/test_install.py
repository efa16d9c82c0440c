"""uv installs from where pip would, or pip installs."""

from docs.start import install

LISTING = """\
:env:.index-url='https://second.example/simple'
global.index-url='https://first.example/simple'
global.find-links='\\n/wheels\\n/more'
install.constraint='mine.txt'
download.no-binary=':all:'
global.timeout='60'
"""


def test_uv_is_told_the_settings_of_pip_with_their_precedence() -> None:
    variables = install.for_uv(install.pip_settings(LISTING))
    assert variables["UV_DEFAULT_INDEX"] == "https://second.example/simple"
    assert variables["UV_FIND_LINKS"] == "/wheels,/more"
    assert variables["UV_CONSTRAINT"] == "constraints.txt mine.txt"


def test_a_setting_that_uv_is_not_told_leaves_the_work_to_pip() -> None:
    assert install.for_uv(install.pip_settings(f"{LISTING}global.no-index='true'")) is None


def test_pip_installs_if_uv_fails(monkeypatch) -> None:
    commands = []

    def call(command: list[str], **_: object) -> int:
        commands.append(command)
        return int(command[2] == "uv")

    monkeypatch.setattr(install.subprocess, "call", call)
    assert install.main(".") == 0
    assert (commands[-1][2], commands[-1][-1]) == ("pip", ".")
