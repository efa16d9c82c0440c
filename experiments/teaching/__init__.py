"""Teaching: plays of protocols message by message, their narration, and exercises."""
