"""Teaching: recorded runs of protocols for the playground, their captions, and exercises."""
