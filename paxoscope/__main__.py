"""The entry point of `python -m paxoscope`."""

from paxoscope import main

if __name__ == "__main__":
    main()
