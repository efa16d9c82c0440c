#!/bin/sh
# Repeats all runs, draws their figures and table again, and compares the results with those of this archive.
set -e
cd "$(dirname "$0")"
python3.14 -m venv .venv
.venv/bin/pip install --quiet -c requirements.txt -r source/requirements.txt
export PYTHONPATH="$PWD/source" PYTHONSAFEPATH=1
.venv/bin/python -m paxoscope run suite.toml --out again
width=$(sed -n 's/^% Made for columns of \([0-9.]*cm\).*/\1/p' paper/results.tex)
.venv/bin/python -m paxoscope paper again --width "${width:-8.4cm}"
.venv/bin/python -m paxoscope compare . again
