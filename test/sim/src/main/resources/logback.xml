<configuration>
  <appender name="STDOUT" class="ch.qos.logback.core.ConsoleAppender">
    <encoder><pattern>%-5level %logger{24} %msg %kvp%n%ex{6}</pattern></encoder>
  </appender>
  <!-- -Delanus.sim.log=INFO enables the server logs. -->
  <root level="${elanus.sim.log:-OFF}"><appender-ref ref="STDOUT"/></root>
</configuration>
