<configuration>
  <appender name="console" class="ch.qos.logback.core.ConsoleAppender">
    <encoder>
      <pattern>%d{HH:mm:ss.SSS} %-5level %logger{20} %msg %kvp%n</pattern>
    </encoder>
  </appender>
  <!-- Silence the SDK, which logs many errors whenever a test kills the server. -->
  <logger name="io.milvus" level="OFF"/>
  <root level="WARN">
    <appender-ref ref="console"/>
  </root>
</configuration>
