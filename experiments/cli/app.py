"""The command line: runs suites, compares results and writes reports.

Each command imports its own modules, because pandas, Plotly and Ray take seconds to import.

Exit codes: 0 success, 1 a run failed, was unsafe or got worse, or a cluster did not answer,
2 invalid input, 130 Ctrl-C, 143 SIGTERM.
"""
# ruff: noqa: PLC0415, PLR0917 # See above. Users name the options of a command.

import sys
from pathlib import Path
from typing import Annotated, Any, Literal, NoReturn

import typer
from typer.core import TyperGroup

from experiments import __version__, errors
from experiments.cli import publish, teach
from experiments.runner.signals import signals_as_exceptions
from experiments.terminal import Terminal
from experiments.testbed import commands as testbed


class _Group(TyperGroup):
    """Shows its help if no command is given."""

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        return super().parse_args(ctx, args or ["--help"])


class _ErrorFormattingGroup(_Group):
    """Prints each error as one line, without a box or a stack trace."""

    def main(self, *args: Any, **kwargs: Any) -> NoReturn:
        try:
            sys.exit(super().main(*args, **(kwargs | {"standalone_mode": False})))
        except errors.InputError as error:
            _exit_with_error(error)
        except OSError as error:  # Of a file, such as one that the user has named.
            where = f"{error.filename}: " if error.filename else ""
            _exit_with_error(f"{where}{error.strerror or error}")
        except typer.TyperException as error:
            _exit_with_error(f"{error.format_message()}{_how_to_set(error)}")

    def invoke(self, ctx: Any) -> Any:
        try:
            with signals_as_exceptions():
                return super().invoke(ctx)
        except errors.WorkerLost as loss:
            _exit_with_error(f"broken off: {loss}", loss.exit_code)
        except errors.RunFailed as failure:
            _exit_with_error(f"nothing can be run: {failure}", failure.exit_code)
        except errors.ConnectionFailed as loss:
            _exit_with_error(loss, loss.exit_code)
        except errors.Terminated as end:
            _exit_with_error("; ".join(["terminated", *end.args]), end.exit_code)
        except KeyboardInterrupt as end:
            _exit_with_error("; ".join(["interrupted", *end.args]), errors.EXIT_INTERRUPTED)


def _exit_with_error(line: object, code: int = errors.EXIT_USAGE) -> NoReturn:
    # Unlike typer, this respects NO_COLOR.
    console = Terminal(stderr=True, highlight=False, soft_wrap=True)
    console.print(f"paxoscope: {line}", style="red")
    sys.exit(code)


def _how_to_set(error: typer.TyperException) -> str:
    """Return a hint if something unknown may be a setting, as in `run demo --clients 5`."""
    options = {option.name for option in getattr(getattr(error, "cmd", None), "params", ())}
    is_unknown = error.format_message().startswith(("No such option", "Got unexpected extra"))
    is_setting = is_unknown and "overrides" in options
    return "; to change a setting, write --set KEY=VALUE" if is_setting else ""


# The headings of the commands in the help.
_RUN = "Run suites"
_READ = "Read results"
_CHECK = "Understand and check protocols"
_REPRODUCE = "Reproduce the S-Paxos paper"
_CLUSTER = "Use Ray clusters"

app = typer.Typer(
    cls=_ErrorFormattingGroup,
    help="Compare protocols that replicate a service. Start with `paxoscope run demo`.",
    pretty_exceptions_enable=False,
    add_completion=False,
)
app.add_typer(teach.app)
app.add_typer(publish.app)
app.add_typer(testbed.app, name="testbed", cls=_Group, rich_help_panel=_CLUSTER)


def main() -> None:
    """Run the command line; ends the process."""
    if not __debug__:  # Assertions guard invariants: without them a wrong run might look right.
        _exit_with_error("needs Python's assertions: run it without -O and PYTHONOPTIMIZE")
    app(prog_name="paxoscope")


def _show_version(wanted: bool) -> None:
    if wanted:
        typer.echo(f"paxoscope {__version__}")
        raise typer.Exit


@app.callback()
def _options(
    _version: Annotated[
        bool,
        typer.Option("--version", callback=_show_version, is_eager=True, help="Show the version."),
    ] = False,
) -> None:
    pass


# --- Options of several commands --------------------------------------------------------------

_Suite = Annotated[
    str, typer.Argument(help="Name of a suite of `paxoscope list`, or path of a TOML file.")
]
_Results = Annotated[
    Path | None,
    typer.Option("--out", metavar="DIR", help="Folder for the results. Default: results/<suite>."),
]
_Overrides = Annotated[
    list[str] | None,
    typer.Option(
        "--set",
        metavar="KEY=VALUE",
        help="Change a setting. A list runs each of its values: 'clients=[10, 100]'. Repeatable.",
    ),
]
_Address = Annotated[
    str | None,
    typer.Option(metavar="HOST:6379", help="Ray cluster to use. Default: this machine."),
]
_Parallel = Annotated[
    int | None,
    typer.Option(
        metavar="N", min=1, help="Most simulated runs at the same time. Default: one per core."
    ),
]


def _percent(text: str) -> float:
    """Return the precision of a suite in which it is written like this."""
    from experiments.suite import parse

    try:
        return parse({"name": "any", "precision": text}).precision
    except errors.InputError as error:
        raise typer.BadParameter(str(error)) from error


def _precision(description: str) -> Any:
    """Return an option for a precision, which is written as in a suite."""
    return typer.Option(metavar="PERCENT", parser=_percent, help=description)


def _names_of(labels: list[str] | None) -> list[str] | None:
    """Return the names of protocols, which may be written as in figures."""
    if not labels:
        return labels
    from actors.protocols.registry import PROTOCOLS

    return [PROTOCOLS.name_of(label) for label in labels]


_Protocols = Annotated[
    list[str] | None,
    typer.Option("--protocol", callback=_names_of, help="Only this protocol. Repeatable."),
]
_JsonFile = Annotated[
    Path | None,
    typer.Option("--json", metavar="FILE", dir_okay=False, help="Also write the table as JSON."),
]
_Job = Annotated[
    str, typer.Argument(metavar="ID", help="Job ID, as printed by `paxoscope submit`.")
]
_Head = Annotated[
    str,
    typer.Option(
        metavar="http://HEAD:8265",
        envvar="RAY_API_SERVER_ADDRESS",
        help="Dashboard of the Ray cluster.",
    ),
]


# --- Running suites -----------------------------------------------------------------------------


@app.command("list", rich_help_panel=_RUN)
def list_all() -> None:
    """List suites, protocols and services."""
    from experiments.cli import listing

    listing.show(Terminal())


@app.command(rich_help_panel=_RUN)
def run(
    suite: _Suite,
    out: _Results = None,
    overrides: _Overrides = None,
    address: _Address = None,
    parallel: _Parallel = None,
    precision: Annotated[
        float | None,
        _precision("Repeat each point until its 95% intervals are within so many percent."),
    ] = None,
    peak: Annotated[
        bool | None,
        typer.Option(
            help="Find the peak of each protocol: choose the clients, windows and batches that "
            "the suite does not set.",
            show_default=False,
        ),
    ] = None,
    report: Annotated[bool, typer.Option(help="Write an HTML report of the results.")] = True,
) -> int:
    """Run a suite and write its results. Skip finished runs."""
    from experiments.cli import run as commands

    if precision is not None:
        overrides = [*(overrides or []), f"precision={precision}"]
    if peak is not None:
        overrides = [*(overrides or []), f"peak={peak}"]
    return commands.run(
        suite, overrides or [], out=out, address=address, parallel=parallel, report=report
    )


@app.command(rich_help_panel=_RUN)
def tune(
    suite: _Suite,
    p99_ms: Annotated[
        float, typer.Option(metavar="MS", min=0.001, help="Highest accepted 99th percentile.")
    ],
    trials: Annotated[
        int, typer.Option(metavar="N", min=1, help="Points to try for each protocol and case.")
    ] = 40,
    out: _Results = None,
    overrides: _Overrides = None,
    address: _Address = None,
) -> int:
    """Find the settings with the highest throughput in a suite."""
    from experiments.cli import tune as commands

    return commands.run(
        suite, overrides or [], p99_ms=p99_ms, trials=trials, out=out, address=address
    )


@app.command(rich_help_panel=_RUN)
def bench(
    protocol: _Protocols = None,
    clients: Annotated[
        list[int] | None, typer.Option(help="Only this number of clients. Repeatable.")
    ] = None,
    replicas: Annotated[int | None, typer.Option(help="Number of replicas. Default: 3.")] = None,
    seconds: Annotated[
        float | None, typer.Option(help="Length of the measured window. Default: 3.")
    ] = None,
    overrides: _Overrides = None,
    json_file: _JsonFile = None,
    address: _Address = None,
) -> int:
    """Measure the speed of the protocols on this machine."""
    from experiments.cli import bench as benchmark

    given = {"protocol": protocol, "clients": clients, "replicas": replicas, "duration_s": seconds}
    return benchmark.run(given, overrides or [], address=address, json_file=json_file)


# --- Reading results ----------------------------------------------------------------------------


@app.command("report", rich_help_panel=_READ)
def write_report(
    folder: Annotated[Path, typer.Argument(metavar="DIR", help="Result folder.")],
) -> None:
    """Write the HTML report of a result folder."""
    from experiments.cli import run as commands

    commands.write_report(folder)


@app.command(rich_help_panel=_READ)
def compare(
    folder_a: Annotated[Path, typer.Argument(metavar="A", help="Result folder, before.")],
    folder_b: Annotated[Path, typer.Argument(metavar="B", help="Result folder, after.")],
    threshold: Annotated[
        float,
        typer.Option(
            metavar="PERCENT",
            help="Accepted loss of throughput, and accepted rise of the 99th percentile.",
        ),
    ] = 5.0,
) -> int:
    """Compare two result folders. Exit with 1 if B is worse."""
    from experiments.cli import compare as differences

    return differences.run(folder_a, folder_b, threshold)


@app.command(rich_help_panel=_READ)
def dashboard(
    folder: Annotated[
        Path, typer.Argument(metavar="DIR", help="Folder that contains the result folders.")
    ] = Path("results"),
    host: Annotated[
        str, typer.Option(help="Address to serve at. Use 0.0.0.0 to let other machines connect.")
    ] = "127.0.0.1",
    port: Annotated[int, typer.Option(help="Port to serve at.", min=0, max=65535)] = 8050,
) -> None:
    """Explore results in a browser."""
    from dashboards.app import server

    if not folder.is_dir():
        raise errors.InputError(f"{folder}: no such folder; `paxoscope run demo` creates results")
    server.serve(folder, host, port)


# --- Protocols ----------------------------------------------------------------------------------


@app.command(rich_help_panel=_CHECK)
def playground(
    protocol: Annotated[
        list[str] | None,
        typer.Option(
            callback=_names_of, help="Show this protocol, also one of your own. Repeatable."
        ),
    ] = None,
    port: Annotated[int, typer.Option(help="Port to serve at.", min=0, max=65535)] = 8050,
) -> None:
    """Watch the protocols message by message, and break them."""
    from dashboards.app import server
    from experiments.checking import case_options

    case_options.check_protocols(protocol or ())
    query = f"?lesson=4&protocols={','.join(protocol)}" if protocol else ""
    server.serve(Path("results"), "127.0.0.1", port, page=f"playground{query}")


@app.command(rich_help_panel=_CHECK)
def check(
    context: typer.Context,
    protocol: _Protocols = None,
    replicas: Annotated[
        list[int] | None,
        typer.Option(help="Number of replicas. Default: 3, 5 and 7 in turn. Repeatable."),
    ] = None,
    seeds: Annotated[str, typer.Option(metavar="A..B", help="Random seeds to test.")] = "1..500",
    faults: Annotated[
        str,
        typer.Option(
            metavar="SCENARIO",
            help="Faults to inject: none, network, views, crash, epoch, full, slow, plots, "
            "plots-epoch, plots-full, plots-reads, plots-restarts, outages, links, snapshots, "
            "forgotten, tight, isolated, connections, reads, rivals, or all in turn.",
        ),
    ] = "all",
    seed: Annotated[
        int | None, typer.Option(help="Replay one seed, with one --protocol.", min=0)
    ] = None,
    trace: Annotated[
        bool,
        typer.Option("--trace", help="With --seed: print every event, with as few faults as fail."),
    ] = False,
    requests: Annotated[
        int, typer.Option(help="With --seed: number of requests.", min=1, max=1000)
    ] = 50,
    without: Annotated[
        str, typer.Option(metavar="N,N", help="With --seed: numbers of the faults to leave out.")
    ] = "",
    mutants: Annotated[
        bool, typer.Option("--mutants", help="Test the checkers instead: find each deliberate bug.")
    ] = False,
    address: _Address = None,
) -> int:
    """Test the protocols under simulated faults."""
    from actors.checker.scenarios import Case
    from actors.protocols.registry import replicated_protocols
    from experiments.checking import case_options
    from experiments.cli import check as checking

    sources = {name: context.get_parameter_source(name) for name in context.params}
    given = {name for name, source in sources.items() if source and source.name == "COMMANDLINE"}
    if mutants:
        _reject_options(given - {"mutants", "address"}, "cannot be combined with --mutants")
        return checking.test_mutants(address)
    protocols = protocol or replicated_protocols()
    sizes = replicas or ([] if seed is None else [3])
    case_options.check_names(protocols, sizes, faults)
    if seed is None:
        _reject_options(given & {"trace", "without", "requests"}, "needs --seed")
        return checking.run_seeds(protocols, sizes, checking.parse_seeds(seeds), faults, address)
    _reject_options(given & {"seeds", "address"}, "cannot be combined with --seed")
    if len(protocols) != 1 or len(sizes) != 1:
        raise errors.InputError(
            "--seed replays one case: give one --protocol, and at most one --replicas"
        )
    left_out, scenario = case_options.parse_without(without), checking.scenario_of(seed, faults)
    case = Case(seed, protocols[0], sizes[0], scenario, requests, left_out)
    return checking.replay(case, trace=trace)


def _reject_options(options: set[str], reason: str) -> None:
    """Raise InputError with the reason if there are any options."""
    if options:
        raise errors.InputError(f"--{min(options)} {reason}")


@app.command(rich_help_panel=_CHECK)
def messages(
    protocol: _Protocols = None,
    replicas: Annotated[
        list[int] | None,
        typer.Option(help="Number of replicas. Default: 3, 5, 7 and 9. Repeatable."),
    ] = None,
    json_file: _JsonFile = None,
) -> int:
    """Count the messages per request, and check the formulas."""
    from actors.protocols.registry import replicated_protocols
    from experiments.checking import message_counts as counting

    return counting.run(
        protocol or replicated_protocols(), replicas or counting.REPLICAS, json_file
    )


# --- The S-Paxos paper --------------------------------------------------------------------------


@app.command(rich_help_panel=_REPRODUCE)
def reproduce(
    evaluation: Annotated[
        Literal["spaxos", "family"],
        typer.Argument(help="The S-Paxos paper, or all protocols that relieve the leader."),
    ] = "spaxos",
    figure: Annotated[
        list[str] | None, typer.Option(metavar="ID", help="Only this figure. Repeatable.")
    ] = None,
    claim: Annotated[
        list[str] | None,
        typer.Option(metavar="ID", help="Only the runs that this claim needs. Repeatable."),
    ] = None,
    quick: Annotated[
        bool, typer.Option("--quick", help="Fewer and shorter runs: a few minutes.")
    ] = False,
    out: Annotated[
        Path | None,
        typer.Option(metavar="DIR", help="Folder for the results. Default: results/reproduction."),
    ] = None,
    backend: Annotated[
        Literal["ray", "simulation"] | None,
        typer.Option(help="Run all suites on Ray, or in virtual time. Default: as they say."),
    ] = None,
    precision: Annotated[
        float | None, _precision("Save time where results stay within so many percent.")
    ] = None,
    address: _Address = None,
) -> int:
    """Repeat the evaluation of S-Paxos, and check its claims."""
    from experiments.reproduction import reproduce as reproduction

    return reproduction.run(
        evaluation,
        figure or [],
        claim or [],
        out=out,
        quick=quick,
        backend=backend,
        address=address,
        precision=precision,
    )


# --- Ray clusters -------------------------------------------------------------------------------


@app.command(rich_help_panel=_CLUSTER)
def submit(
    suite: _Suite,
    address: _Head,
    out: _Results = None,
    overrides: _Overrides = None,
    follow: Annotated[
        bool, typer.Option("--follow", help="Print the log of the job, then fetch the results.")
    ] = False,
    dependencies: Annotated[
        Literal["auto", "pinned", "cluster"],
        typer.Option(
            help="Install the package versions of this machine (pinned), use those of the cluster, "
            "or install them only if they differ (auto)."
        ),
    ] = "auto",
    remote_dir: Annotated[
        str, typer.Option(metavar="DIR", help="Folder for the results on the head of the cluster.")
    ] = "~/paxoscope",
    parallel: _Parallel = None,
) -> int:
    """Run a suite as a job on a Ray cluster. Skip finished runs."""
    from experiments.jobs import submit as remote

    return remote.submit(
        suite,
        overrides or [],
        address=address,
        out=out,
        follows=follow,
        dependencies=dependencies,
        remote_dir=remote_dir,
        parallel=parallel,
    )


@app.command(rich_help_panel=_CLUSTER)
def attach(job: _Job, address: _Head, out: _Results = None) -> int:
    """Follow a job until it ends, then fetch its results."""
    from experiments.jobs import fetch as remote

    return remote.attach(job, address, out)


@app.command(rich_help_panel=_CLUSTER)
def fetch(job: _Job, address: _Head, out: _Results = None) -> None:
    """Fetch the finished runs of a job, also while it runs."""
    from experiments.jobs import fetch as remote

    remote.fetch(job, address, out)


@app.command(rich_help_panel=_CLUSTER)
def stop(job: _Job, address: _Head) -> None:
    """Stop a job. Its finished runs can still be fetched."""
    from experiments.jobs import fetch as remote

    remote.stop(job, address)
