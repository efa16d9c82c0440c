"""The authors' S-Paxos, in the user's build. Tested with commit 915a994."""

from actors.protocols.registry import PROTOCOLS
from actors.systems.java_paxos import JavaPaxos, Options
from actors.systems.system import System

_LOGGING = """handlers = java.util.logging.ConsoleHandler
java.util.logging.SimpleFormatter.format = %4$s %5$s%6$s%n
.level = WARNING
"""

SPAXOS = JavaPaxos(
    repository="nfsantos/S-Paxos",
    variable="SPAXOS_HOME",
    main_class="lsr.paxos.test.EchoServer",
    logging_property="java.util.logging.config.file",
    logging_file="logging.properties",
    logging=_LOGGING,
    prefixes_size=True,
)

SYSTEM = System(
    "spaxos_java",
    "the authors' S-Paxos, in your build",
    SPAXOS.version,
    SPAXOS.command,
    SPAXOS.connect,
    SPAXOS.leads,
    installation=SPAXOS.installation,
    options=Options,
    spreads_clients=True,
    label="S-Paxos (Java)",
    colour="#8A3C00",
    paper=PROTOCOLS.find("spaxos").paper,
    resembles="spaxos",
    refusal=SPAXOS.refusal,
    restarts=False,
)
