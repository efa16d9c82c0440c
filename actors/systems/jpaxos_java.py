"""The authors' JPaxos, in the user's build. Tested with commit cad0038."""

from actors.protocols.registry import PROTOCOLS
from actors.systems.java_paxos import JavaPaxos, Options
from actors.systems.system import System

# "View prepared" has the first marker. Periodic statistics have the second.
_LOGGING = """<configuration>
  <turboFilter class="ch.qos.logback.classic.turbo.MarkerFilter">
    <Marker>BENCHMARK</Marker><OnMatch>ACCEPT</OnMatch>
  </turboFilter>
  <turboFilter class="ch.qos.logback.classic.turbo.MarkerFilter">
    <Marker>BENCHMARK2019</Marker><OnMatch>DENY</OnMatch>
  </turboFilter>
  <appender name="output" class="ch.qos.logback.core.ConsoleAppender">
    <encoder><pattern>%level %msg%n</pattern></encoder>
  </appender>
  <root level="warn"><appender-ref ref="output"/></root>
</configuration>
"""

JPAXOS = JavaPaxos(
    repository="JPaxos/JPaxos",
    variable="JPAXOS_HOME",
    main_class="lsr.paxos.test.EchoService",
    logging_property="logback.configurationFile",
    logging_file="logback.xml",
    logging=_LOGGING,
    prefixes_size=False,
)

SYSTEM = System(
    "jpaxos_java",
    "the authors' JPaxos, in your build",
    JPAXOS.version,
    JPAXOS.command,
    JPAXOS.connect,
    JPAXOS.leads,
    installation=JPAXOS.installation,
    options=Options,
    label="JPaxos (Java)",
    colour="#003F66",
    paper=PROTOCOLS.find("jpaxos").paper,
    resembles="jpaxos",
    refusal=JPAXOS.refusal,
    restarts=False,
)
