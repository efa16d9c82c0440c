"""Suites: their settings, how they are read, and the runs that they expand into."""

from experiments.suite.definition import AUTO as AUTO
from experiments.suite.definition import Suite as Suite
from experiments.suite.expansion import DEFAULT_POINT_KEYS as DEFAULT_POINT_KEYS
from experiments.suite.expansion import SHOWN_CHOICES as SHOWN_CHOICES
from experiments.suite.expansion import RunSpec as RunSpec
from experiments.suite.expansion import describe_point as describe_point
from experiments.suite.expansion import describe_run as describe_run
from experiments.suite.expansion import expand as expand
from experiments.suite.expansion import repeats as repeats
from experiments.suite.expansion import run_id_of as run_id_of
from experiments.suite.expansion import run_of as run_of
from experiments.suite.parsing import RUNS_MAX as RUNS_MAX
from experiments.suite.parsing import built_in_suites as built_in_suites
from experiments.suite.parsing import load_suite as load_suite
from experiments.suite.parsing import parse as parse
