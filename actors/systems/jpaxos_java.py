"""The authors' JPaxos, in the user's build. Tested with commit cad0038."""

from actors.systems.java_paxos import JavaPaxos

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

SYSTEM = JPAXOS.system("jpaxos", "JPaxos", colour="#003F66")
