"""Declares the commands of `paxoscope`, with their options and their help.

Each function is one command: its docstring is its help, and its result is the exit code.
It only reads its options and calls other packages. If it prints more than a few lines, it has a
module in `experiments.cli`. The commands of `paxoscope testbed` are in the module `testbed`.

`options.given` returns the options that the user has set. `options.refuse` raises InputError if it
gets any, for options that do not apply to the chosen mode of a command.

A command imports what it needs only when it runs, because pandas, Plotly and Ray take seconds to
import.
"""
# ruff: noqa: PLC0415, PLR0917 # Late imports, see above. Each option is a parameter.

from pathlib import Path
from typing import Annotated, Literal

import typer

from experiments import __version__
from experiments.cli import options, report, testbed
from experiments.cli.groups import Group, RootGroup, exit_with_error
from experiments.cli.options import argument, option
from experiments.errors import EXIT_FAILED, EXIT_UNDECIDED, InputError, exporting
from experiments.output_streams import tolerant_output
from experiments.terminal import Terminal, visible

# The headings of the commands in the help.
_START = "Start here"
_RUN = "Run experiments"
_READ = "Read results"
_PAPER = "Write a paper"
_CHECK = "Verify protocols"
_TEACH = "Teach"
_CLUSTER = "Use Ray clusters"

app = typer.Typer(
    cls=RootGroup,
    help="Measure and check consensus protocols for state machine replication. "
    "Start with `paxoscope reproduce --quick` or `paxoscope run intro`.",
    pretty_exceptions_enable=False,
    add_completion=False,
)


def main() -> None:
    """Run the command line; ends the process."""
    if not __debug__:  # Assertions guard invariants: without them a wrong run might look right.
        exit_with_error("needs Python's assertions: run it without -O and PYTHONOPTIMIZE")
    with tolerant_output():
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


# --- First steps ----------------------------------------------------------------------------------


@app.command(rich_help_panel=_START)
def reproduce(
    evaluation: Annotated[
        Literal["spaxos", "measured", "family", "validation"],
        typer.Argument(
            help="measured: the S-Paxos paper on Ray actors, here or on a cluster. spaxos: the "
            "model that explains it. family: all protocols that offload the leader. validation: "
            "the model vs. stored measurements."
        ),
    ] = "spaxos",
    figure: Annotated[
        list[str] | None, option("ID", "Reproduce only this figure. Repeatable.")
    ] = None,
    claim: Annotated[
        list[str] | None, option("ID", "Run only what this claim needs. Repeatable.")
    ] = None,
    quick: Annotated[
        bool, typer.Option("--quick", help="Use fewer and shorter runs, which take a few minutes.")
    ] = False,
    out: Annotated[
        Path | None, option("DIR", "Result folder. Default: results/reproduction.")
    ] = None,
    backend: Annotated[
        Literal["ray", "simulation"] | None,
        typer.Option(help="Backend for all suites. Default: each suite's own."),
    ] = None,
    precision: Annotated[
        float | None,
        options.precision("End runs early once their results are within this precision."),
    ] = None,
    address: options.Address = None,
    pin_cores: Annotated[
        bool,
        typer.Option(
            "--pin-cores",
            help="For measured: give each host a core instead of a soft quota. Needs 6 cores, "
            "and tests more claims on fewer hosts.",
        ),
    ] = False,
) -> int:
    """Test the reported claims of the S-Paxos paper, or validate the model.

    We have read only the paper's abstract: the claims come from published notes and the
    authors' code.
    """
    from experiments.cli.scorecards import show_validation
    from experiments.cli.verdicts import show_reproduction
    from experiments.reproduction import reproduce as reproduction
    from experiments.reproduction.selection import wanted_figures
    from experiments.suite.evaluations import suites_of

    console = Terminal()
    if evaluation != "measured":
        options.refuse(options.given(pin_cores=pin_cores), "applies only to `reproduce measured`")
    if evaluation == "validation":
        from experiments.reproduction.validation import validate

        given = options.given(
            figure=figure, claim=claim, quick=quick, backend=backend, precision=precision
        )
        options.refuse(given, "does not apply to the validation")
        show_validation(validate(out, console, address), console)
        return 0
    if evaluation == "measured":
        from experiments.cli.measure import measure

        options.refuse(
            options.given(backend=backend, precision=precision),
            "does not apply to `reproduce measured`",
        )
        return measure(
            figure or [], claim or [], out=out, quick=quick, address=address, pin_cores=pin_cores
        )
    wanted = wanted_figures(evaluation, figure or [], claim or [], quick=quick)
    if address and not suites_of(wanted):
        options.note("--address is ignored, because messages are counted on this machine")
    result = reproduction.reproduce(
        evaluation,
        figure or [],
        claim or [],
        out=out,
        quick=quick,
        backend=backend,
        address=address,
        precision=precision,
        console=console,
    )
    show_reproduction(result, console)
    return 0 if result.has_succeeded else EXIT_FAILED


@app.command(rich_help_panel=_START)
def run(
    suite: options.SuiteName,
    out: options.Out = None,
    settings: options.Settings = None,
    address: options.Address = None,
    parallel: options.Parallel = None,
    precision: Annotated[
        float | None,
        options.precision("Repeat each point until its 95% confidence intervals are this narrow."),
    ] = None,
    peak: Annotated[
        bool | None,
        typer.Option(
            help="Find each protocol's peak throughput by tuning the client count, windows and "
            "batch sizes that the suite leaves unset.",
            show_default=False,
        ),
    ] = None,
    report: Annotated[bool, typer.Option(help="Write an HTML report of the results.")] = True,
    dry_run: Annotated[
        bool,
        typer.Option(
            "--dry-run", help="List the points and estimate the time, without running them."
        ),
    ] = False,
) -> int:
    """Run a suite and store its results. Finished runs are skipped."""
    from experiments.cli import run as command

    overrides = options.overrides(settings, precision=precision, peak=peak)
    return command.run(
        suite,
        overrides,
        out=out,
        address=address,
        parallel=parallel,
        report=report,
        dry_run=dry_run,
    )


@app.command(rich_help_panel=_START)
def dashboard(
    folder: Annotated[Path, argument("DIR", "Folder that contains the result folders.")] = Path(
        "results"
    ),
    host: Annotated[
        str, option("IP", "Address to listen on. 0.0.0.0 lets other machines connect.")
    ] = "127.0.0.1",
    port: options.Port = 8050,
    prefix: Annotated[
        str | None,
        option("PATH", "URL prefix behind a reverse proxy, such as /user/anna/proxy/8050."),
    ] = None,
    allow_host: Annotated[
        list[str] | None,
        option("NAME", "Accept requests for this host name, such as a proxy's. Repeatable."),
    ] = None,
    follow_links: Annotated[
        bool, typer.Option("--follow-links", help="Also show results behind symbolic links.")
    ] = False,
    address: options.OptionalHead = None,
) -> None:
    """Start sweeps, and explore and compare their results, in a browser."""
    from dashboards.app import server
    from dashboards.app.access import Access, parse_cluster_address
    from experiments.jobs.local_head import find_job_address

    is_created_later = folder == Path("results") and not folder.exists()
    if not (folder.is_dir() or is_created_later):
        raise InputError(f"{folder}: no such folder; `paxoscope run intro` creates results")
    access = Access.parse(host, allow_host or [], prefix or "")
    cluster_address = None
    if access.is_private:
        cluster_address = parse_cluster_address(address) if address else find_job_address()
    elif address:
        options.note("--address is ignored, because a shared dashboard cannot start sweeps")
    server.serve(folder, access, port, follows_links=follow_links, cluster_address=cluster_address)


@app.command(rich_help_panel=_START)
def submit(
    suite: Annotated[
        str,
        typer.Argument(
            help="Name of a suite in `paxoscope list`, or path of a TOML file. The names "
            "reproduction, reproduction-measured and reproduction-family run `paxoscope reproduce`."
        ),
    ],
    address: options.Head,
    out: options.Out = None,
    settings: options.Settings = None,
    follow: Annotated[
        bool, typer.Option("--follow", help="Stream the job's log, and fetch each finished run.")
    ] = False,
    dependencies: Annotated[
        Literal["auto", "pinned", "cluster"],
        typer.Option(
            help="Install this machine's package versions (pinned), use the cluster's (cluster), "
            "or install only if they differ (auto)."
        ),
    ] = "auto",
    remote_dir: Annotated[str, option("DIR", "Result folder on the head node.")] = "~/paxoscope",
    parallel: options.Parallel = None,
    quick: Annotated[
        bool, typer.Option("--quick", help="For a reproduction: use fewer and shorter runs.")
    ] = False,
    figure: Annotated[
        list[str] | None, option("ID", "For a reproduction: only this figure. Repeatable.")
    ] = None,
    claim: Annotated[
        list[str] | None, option("ID", "For a reproduction: only this claim. Repeatable.")
    ] = None,
) -> int:
    """Run a suite, or the reproduction, as a job on a Ray cluster. Finished runs are skipped."""
    from experiments.jobs import submit as jobs
    from experiments.jobs.submit_reproduction import EVALUATIONS, submit_reproduction
    from experiments.runner.preparation import load_to_run

    if suite in EVALUATIONS:
        options.refuse(
            options.given(set=settings, parallel=parallel), "does not apply to a reproduction"
        )
        return submit_reproduction(
            suite,
            figure or [],
            claim or [],
            jobs.Destination(address, dependencies, remote_dir),
            quick=quick,
            out=out,
            follows=follow,
            on_results=report.write_report,
        )
    reproduction_options = options.given(quick=quick, figure=figure, claim=claim)
    options.refuse(reproduction_options, "is only for `paxoscope submit reproduction`")
    overrides = options.overrides(settings)
    options.note_unused(load_to_run(suite, overrides)[0], overrides, parallel)
    return jobs.submit(
        suite,
        overrides,
        address=address,
        out=out,
        follows=follow,
        dependencies=dependencies,
        remote_dir=remote_dir,
        parallel=parallel,
        on_results=report.write_report,
    )


@app.command(rich_help_panel=_START)
def advise(
    replicas: Annotated[int | None, option("N", "Number of hosts (odd). Default: 3.")] = None,
    link: Annotated[
        str | None, option("RATE", "Bandwidth per host, in Mbit/s. Default: 1 Gbit/s.")
    ] = None,
    request: Annotated[
        str | None, option("SIZE", "Request size, such as 2 kB. Default: 1,000 bytes.")
    ] = None,
    cpu: Annotated[
        str | None, option("TIME", "CPU time to serve a request, in µs. Default: 12.7 µs.")
    ] = None,
    execution: Annotated[
        str | None,
        option("TIME", "CPU time per replica to execute a request, in µs. Default: 1.4 µs."),
    ] = None,
    cores: Annotated[str | None, option("N", "Cores per host. Default: 1.")] = None,
    delay: Annotated[
        str | None, option("TIME", "One-way network delay, in ms. Default: 0.1 ms.")
    ] = None,
    disk: Annotated[str | None, option("NAME", "ssd or cloud-volume. Default: none.")] = None,
    regions: Annotated[
        str | None, option("NAME", "Region table, such as aws-2020, or a CSV file.")
    ] = None,
    workload: Annotated[
        str | None, option("NAME", "Workload, such as ycsb-a, or a YCSB file.")
    ] = None,
    profile: Annotated[
        str | None, option("FILE", "Host profile from `paxoscope calibrate`.")
    ] = None,
    one_order: Annotated[
        bool | None,
        typer.Option(help="Whether all requests need a total order.", show_default=False),
    ] = None,
    crashes: Annotated[int | None, option("N", "Number of crashes to tolerate.", min=0)] = None,
    load: Annotated[str | None, option("RATE", "Throughput target, in requests/s.")] = None,
    p99: Annotated[
        str | None, option("TIME", "p99 latency target, in ms or with a unit, such as 2s.")
    ] = None,
    settings: Annotated[
        list[str] | None,
        option("KEY=VALUE", "Override a setting in all runs. Repeatable.", "--set"),
    ] = None,
    out: Annotated[Path | None, option("DIR", "Result folder. Default: results/advise-...")] = None,
) -> int:
    """Find the smallest design change that meets your throughput and latency targets."""
    from experiments.cli import advise as command

    question = {
        "replicas": replicas,
        "link_mbit_s": link,
        "cpu_us": cpu,
        "execution_us": execution,
        "cores": cores,
        "delay_ms": delay,
        "disk": disk,
        "request_bytes": request,
        "regions": regions,
        "workload": workload,
        "profile": profile,
        "one_order": one_order,
        "crashes": crashes,
        "load_rps": load,
        "p99_ms": p99,
    }
    for number in (link, request, cpu, execution, cores, delay, load, p99):
        options.note_thousands(number or "")
    return command.run(question, options.overrides(settings), out)


@app.command(rich_help_panel=_START)
def playground(
    protocol: Annotated[
        list[str] | None,
        options.protocols("Show this protocol, which may be your own. Repeatable."),
    ] = None,
    port: options.Port = 8050,
) -> None:
    """Step through the protocols message by message, and inject faults."""
    from dashboards.app import playground_server
    from experiments.extras.checking.case_options import check_protocols

    check_protocols(protocol or [])
    # Lesson 4, "Break it yourself", is the one in which the user injects faults.
    query = f"?lesson=4&protocols={','.join(protocol)}" if protocol else ""
    playground_server.serve(port, query)


@app.command(rich_help_panel=_START)
def check(
    context: typer.Context,
    protocol: options.Protocols = None,
    replicas: Annotated[
        list[int] | None,
        option("N", "Number of replicas. Default: 3, 5 and 7 in turn. Repeatable."),
    ] = None,
    seeds: Annotated[str, option("A..B", "Random seeds to test.")] = "1..440",
    faults: Annotated[
        str,
        option(
            "SCENARIO",
            "Faults to inject: none, network, views, crash, epoch, full, slow, plots, "
            "plots-epoch, plots-full, plots-reads, plots-restarts, outages, links, snapshots, "
            "forgotten, tight, isolated, connections, reads, rivals, unsynced, promises, "
            "split-votes, terms, checkpoints, skips, fills, revokers, idle, groups, "
            "groups-restarts, late-answers, out-of-sequence, lagging, balancing, successor, "
            "transfers, detours, lasting, starved, limits, backlogs, backlogs-idle, fetches, "
            "swarm, or all in turn. The plots are adversarial scenarios.",
        ),
    ] = "all",
    seed: Annotated[
        int | None, option("N", "Replay one seed of one --protocol, and minimize a failure.", min=0)
    ] = None,
    trace: Annotated[bool, typer.Option("--trace", help="With --seed: print every event.")] = False,
    requests: Annotated[int, option("N", "With --seed: number of requests.", min=1, max=1000)] = 50,
    without: Annotated[str, option("N,N", "With --seed: numbers of the faults to skip.")] = "",
    mutants: Annotated[
        bool,
        typer.Option(
            "--mutants", help="Test the checker itself: it must find each deliberate bug."
        ),
    ] = False,
    address: options.Address = None,
) -> int:
    """Check safety and liveness by deterministic simulation testing."""
    from actors.checker.scenarios import Case
    from experiments.cli import check as command
    from experiments.extras.checking.case_options import parse_without, remarks_on_scenario
    from experiments.extras.checking.seeds import scenario_of

    given = options.typed(context)
    # The command has three modes: test the checker, run many seeds, or replay one seed.
    if mutants:
        options.refuse(given - {"mutants", "address"}, "cannot be combined with --mutants")
        return command.test_mutants(address)
    options.note(*remarks_on_scenario(protocol or [], faults, "--faults "))
    if seed is None:
        options.refuse(given & {"trace", "without", "requests"}, "needs --seed")
        seed_range = command.parse_seeds(seeds)
        return command.run_seeds(protocol or [], replicas or [], seed_range, faults, address)
    options.refuse(given & {"seeds", "address"}, "cannot be combined with --seed")
    replica_counts = replicas or [3]
    if not protocol or len(protocol) != 1 or len(replica_counts) != 1:
        raise InputError("--seed replays one case: give one --protocol, and at most one --replicas")
    scenario = scenario_of(seed, faults)
    skipped_faults = parse_without(without)
    case = Case(seed, protocol[0], replica_counts[0], scenario, requests, skipped_faults)
    return command.replay(case, trace=trace)


# --- Running suites -----------------------------------------------------------------------------


@app.command("list", rich_help_panel=_RUN)
def list_all(
    what: Annotated[
        Literal["settings", "columns"] | None,
        typer.Argument(help="Describe suite settings or result columns."),
    ] = None,
    everything: Annotated[bool, typer.Option("--all", help="Describe every suite.")] = False,
) -> None:
    """List suites, protocols and services, or describe settings or result columns."""
    from experiments.cli import listing

    if what and everything:
        options.note(f"--all is ignored, because it describes suites. All {what} are always listed")
    if what == "settings":
        listing.show_settings()
    elif what == "columns":
        listing.show_columns()
    else:
        listing.show(everything=everything)


@app.command(rich_help_panel=_RUN)
def tune(
    suite: options.SuiteName,
    p99_ms: Annotated[float, options.quantity("MS", "p99 latency limit.", unit="ms", min=0.001)],
    trials: Annotated[int, option("N", "Points to try for each protocol and case.", min=1)] = 40,
    out: options.Out = None,
    settings: options.Settings = None,
    address: options.Address = None,
) -> int:
    """Find the settings with the highest throughput under a latency limit."""
    from experiments.cli import tune as command

    overrides = options.overrides(settings)
    return command.run(suite, overrides, p99_ms=p99_ms, trials=trials, out=out, address=address)


@app.command(rich_help_panel=_RUN)
def calibrate(
    folder: options.ResultFolder,
    out: Annotated[
        Path | None, option("DIR", "Folder for profile and report. Default: DIR-calibration.")
    ] = None,
    system: Annotated[
        str | None, option("NAME", "Fit the runs of this protocol. Default: the external system.")
    ] = None,
    like: Annotated[
        str | None, option("NAME", "Protocol that stands in for it in the simulator.")
    ] = None,
    hold_out: Annotated[
        list[str] | None,
        option("KEY=VALUE", "Exclude these points from the fit, and test on them. Repeatable."),
    ] = None,
    settings: Annotated[
        list[str] | None,
        option(
            "KEY=VALUE",
            "Also predict this setting. A list is swept: 'replicas=[9, 11]'. Repeatable.",
            "--set",
        ),
    ] = None,
) -> None:
    """Fit the model to an external system, and predict the gain from offloading its leader."""
    from experiments.cli.scorecards import show_calibration
    from experiments.extras.calibration import calibrate as calibration
    from experiments.suite.overrides import selection

    console = Terminal()
    result = calibration.calibrate(
        folder,
        out=out,
        system=system,
        like=like,
        hold_out=selection("--hold-out", hold_out or ()),
        asked=options.overrides(settings),
        console=console,
    )
    show_calibration(result, console)


@app.command(rich_help_panel=_RUN)
def bench(
    protocol: options.Protocols = None,
    clients: Annotated[
        list[int] | None, option("N", "Number of closed-loop clients. Repeatable.")
    ] = None,
    replicas: Annotated[int | None, option("N", "Number of replicas. Default: 3.")] = None,
    seconds: Annotated[
        float | None,
        options.quantity("S", "Length of the measurement window. Default: 3.", unit="s"),
    ] = None,
    settings: options.Settings = None,
    json_file: options.JsonFile = None,
    address: options.Address = None,
) -> int:
    """Measure throughput, latency and memory of the protocols on this machine."""
    from experiments.cli import bench as command

    option_overrides = options.overrides(
        None, protocol=protocol, clients=clients, replicas=replicas, duration_s=seconds
    )
    overrides = options.overrides(settings)
    options.note_replaced(
        overrides,
        protocol=("protocol", protocol),
        clients=("clients", clients),
        replicas=("replicas", replicas),
        seconds=("duration_s", seconds),
    )
    return command.run({**option_overrides, **overrides}, address=address, json_file=json_file)


# --- Reading results ----------------------------------------------------------------------------


@app.command("report", rich_help_panel=_READ)
def write_report(folder: options.ResultFolder) -> None:
    """Write the HTML report of a result folder."""
    report.write_report(folder)


@app.command(rich_help_panel=_READ)
def compare(
    folder_a: Annotated[Path, argument("A", "Result folder of the baseline.")],
    folder_b: Annotated[Path, argument("B", "Result folder to compare with it.")],
    threshold: Annotated[
        float,
        options.quantity(
            "PERCENT",
            "Tolerated regression in throughput and p99 latency.",
            unit="precision",
        ),
    ] = 5.0,
) -> int:
    """Compare two result folders. Exit with 1 if B is worse, or that cannot be ruled out."""
    from experiments.cli import compare as command

    return command.run(folder_a, folder_b, threshold)


# --- Writing a paper ----------------------------------------------------------------------------


@app.command(rich_help_panel=_PAPER)
def figure(
    folder: options.ResultFolder,
    name: Annotated[str, argument("NAME", "Figure, such as throughput_by_clients.")],
    width: options.Width = None,
    out: Annotated[
        Path | None, option("FILE", "PDF, SVG or PNG file to write. Default: NAME.pdf.")
    ] = None,
    x: Annotated[
        str | None, option("KEY", "Setting on the x axis. The custom figure also takes a metric.")
    ] = None,
    y: Annotated[str | None, option("KEY", "Metric on the y axis of the custom figure.")] = None,
    rows: Annotated[str | None, option("KEY", "Setting with a row of panels per value.")] = None,
    columns: Annotated[
        str | None, option("KEY", "Setting with a column of panels per value.")
    ] = None,
    where: Annotated[
        list[str] | None,
        option("KEY=VALUE", "Draw only this value, or these: 'replicas=[3, 5]'. Repeatable."),
    ] = None,
    percentile: Annotated[
        str | None, option("NAME", "Latency percentile: p50, p95, p99, p99.9 or mean.")
    ] = None,
    log_x: Annotated[
        bool | None, typer.Option("--log-x/--linear-x", help="Scale of the x axis.")
    ] = None,
    log_y: Annotated[
        bool | None, typer.Option("--log-y/--linear-y", help="Scale of the y axis.")
    ] = None,
    others: Annotated[
        list[Path] | None, option("DIR", "Also draw this result folder. Repeatable.", "--with")
    ] = None,
    runs: Annotated[
        str | None, option("ID,...", "Draw only these runs. 2:ID is a run of the second folder.")
    ] = None,
) -> None:
    """Draw one figure at the column width of a paper, and print its caption."""
    from dashboards.export import images
    from dashboards.export.recipe import Recipe, parse_runs, parse_where

    width_cm = images.parse_width(width) if width else images.COLUMN_CM
    path = out or Path(f"{name}.pdf")
    folders = list(dict.fromkeys([folder, *(others or ())]))
    choices = {
        "x": x, "y": y, "rows": rows, "columns": columns, "where": parse_where(where or ()) or None,
        "percentile": percentile, "log_x": log_x, "log_y": log_y,
    }  # fmt: skip
    given = {key: value for key, value in choices.items() if value is not None}
    recipe = Recipe(folders, name, given, parse_runs(runs or "", folders))
    for unused in (each for each in folders if recipe.run_ids and each not in recipe.run_ids):
        options.note(f"{unused} is not drawn, because --runs names none of its runs")
    with exporting("the figure"):
        drawn = recipe.draw()
        images.save({path: drawn}, width_cm)
    print(visible(f"figure: {path}"))
    print(visible(f"caption: {recipe.caption(drawn)}"))
    if problem := images.size_problem(images.for_paper(drawn, width_cm)):
        print(f"warning: {problem}")


@app.command(rich_help_panel=_PAPER)
def paper(
    folder: options.ResultFolder,
    width: options.Width = None,
    out: Annotated[Path | None, option("DIR", "Folder to write. Default: DIR/paper.")] = None,
) -> None:
    """Write figures, a table, methods and references, in LaTeX and Markdown."""
    from dashboards.export import document, images
    from experiments.storage.bundle import PAPER

    path = out or folder / PAPER
    width_cm = images.parse_width(width) if width else document.width_in(path)
    document.write(folder, path, width_cm)
    print(visible(f"paper: {path}"))


@app.command(rich_help_panel=_PAPER)
def bundle(
    folder: Annotated[Path, argument("DIR", "Result folder, or the folder of a reproduction.")],
    out: Annotated[
        Path | None, option("FILE.tar.gz", "Archive to write. Default: DIR.tar.gz.")
    ] = None,
) -> None:
    """Pack results and code into one archive, for artifact evaluation."""
    from experiments.cli import bundle as command

    command.run(folder, out)


# --- Protocols ----------------------------------------------------------------------------------


@app.command(rich_help_panel=_CHECK)
def judge(
    file: Annotated[Path, argument("FILE", "Jepsen register history, as EDN, JSON or a log.")],
    initial: Annotated[
        str, option("VALUE", "Initial value of every register, such as 0, nil or a string.")
    ] = "nil",
    failed_cas: Annotated[
        Literal["ignored", "observed"],
        typer.Option(
            help="A compare-and-set that fails without an error had no effect (ignored), or also "
            "observed a different value (observed)."
        ),
    ] = "ignored",
) -> int:
    """Check a history for linearizability. Exit with 1 for a violation, and 3 if undecided."""
    from experiments.extras.checking.judging import judge_file

    verdict = judge_file(file, initial=initial, failed_cas=failed_cas)
    for line in repr(verdict).split("\n"):
        print(visible(line))
    if verdict.decision == "undecided":
        return EXIT_UNDECIDED
    return 0 if verdict.decision == "linearizable" else EXIT_FAILED


@app.command(rich_help_panel=_CHECK)
def messages(
    protocol: options.Protocols = None,
    replicas: Annotated[
        list[int] | None, option("N", "Number of replicas. Default: 3, 5, 7 and 9. Repeatable.")
    ] = None,
    json_file: options.JsonFile = None,
) -> int:
    """Count the messages per request, and compare them with the formulas."""
    from experiments.cli import messages as command

    return command.run(protocol or [], replicas or [], json_file)


# --- Teaching -----------------------------------------------------------------------------------


@app.command(rich_help_panel=_TEACH)
def exercises(
    folder: Annotated[Path, argument("DIR", "Folder for the files.")],
) -> None:
    """Write the exercises: small protocols for students to complete."""
    from experiments.cli import grade as command

    command.write_exercises(folder)


@app.command(rich_help_panel=_TEACH)
def grade(
    files: Annotated[
        list[Path],
        argument(
            "PATH...",
            "Solutions, or a folder or zip file of them, from Moodle, Canvas or Blackboard.",
        ),
    ],
    exercise: Annotated[
        str | None, option("NAME", "Grade only this exercise, by its name or number.")
    ] = None,
    hint: Annotated[
        int | None, option("N", "With one file: show a hint. 3 reveals the most.", min=1, max=3)
    ] = None,
    seconds: Annotated[
        int,
        options.quantity(
            "S", "CPU time limit for each file.", unit="s", is_whole=True, min=1, max=3600
        ),
    ] = 30,
    memory_mb: Annotated[
        int,
        options.quantity(
            "MB", "Memory limit for each file.", "--memory", unit="megabytes", is_whole=True, min=50
        ),
    ] = 500,
    json_file: options.JsonFile = None,
    csv_file: Annotated[
        Path | None, option("FILE", "Also write the grades as CSV.", "--csv", dir_okay=False)
    ] = None,
    no_sandbox: Annotated[
        bool, typer.Option("--no-sandbox", help="Give the solutions your files and network.")
    ] = False,
) -> int:
    """Grade exercise solutions. Exit with 1 if one fails."""
    from experiments.cli import grade as command
    from experiments.extras.teaching.exercises.judge_process import Limits

    limits = Limits(seconds, memory_mb)
    return command.grade(
        files, limits, json_file, hint, exercise=exercise, csv_file=csv_file, no_sandbox=no_sandbox
    )


@app.command(rich_help_panel=_TEACH)
def site(
    folder: Annotated[Path, argument("DIR", "Folder to write.")],
    results: Annotated[
        list[Path] | None, option("DIR", "Include the report of this result folder. Repeatable.")
    ] = None,
    offline: Annotated[
        bool, typer.Option("--offline", help="Include the Pyodide runtime (10 MB).")
    ] = False,
) -> None:
    """Write the playground and the exercises as a static web site."""
    from dashboards import playground_site

    size = playground_site.write(folder, results=results or [], offline=offline)
    print(visible(f"site: {folder / 'index.html'}, {size / 1e6:.1f} MB in total"))
    print(visible(f"to try it: python3 -m http.server --bind 127.0.0.1 --directory {folder}"))


# --- Ray clusters -------------------------------------------------------------------------------


@app.command(rich_help_panel=_CLUSTER)
def attach(job: options.Job, address: options.Head, out: options.Out = None) -> int:
    """Follow a job until it ends, and fetch each finished run."""
    from experiments.jobs import fetch as jobs

    return jobs.attach(job, address, out, report.write_report)


@app.command(rich_help_panel=_CLUSTER)
def fetch(job: options.Job, address: options.Head, out: options.Out = None) -> None:
    """Fetch the finished runs of a job, even while it is running."""
    from experiments.jobs import fetch as jobs

    jobs.fetch(job, address, out, report.write_report)


@app.command(rich_help_panel=_CLUSTER)
def stop(job: options.Job, address: options.Head) -> None:
    """Stop a job. Its finished runs can still be fetched."""
    from experiments.jobs import fetch as jobs

    jobs.stop(job, address)


app.add_typer(testbed.app, name="testbed", cls=Group, rich_help_panel=_CLUSTER)
