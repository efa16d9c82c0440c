#!/bin/sh
# Repeats all runs, draws their figures and table again, and compares the results with those of this archive.
set -e
cd "$(dirname "$0")"
python3 -m venv .venv
.venv/bin/pip install --quiet -c requirements.txt -r source/requirements.txt
export PYTHONPATH="$PWD/source"
.venv/bin/python -m paxoscope run suite.toml --out again
cp -R paper again # The new figures get the width of these.
.venv/bin/python -m paxoscope paper again
.venv/bin/python -m paxoscope compare . again
