<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.elanus</groupId>
    <artifactId>elanus</artifactId>
    <version>0.1.0-SNAPSHOT</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>
  <artifactId>elanus-role-data</artifactId>
  <name>Elanus role: DataNode</name>
  <dependencies>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-base</artifactId></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-wire</artifactId></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-common-ingest</artifactId></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-engine-text</artifactId></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-engine-expr</artifactId></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-engine-index</artifactId></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-engine-storage</artifactId></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-engine-segment</artifactId></dependency>
    <dependency><groupId>tools.jackson.core</groupId><artifactId>jackson-databind</artifactId></dependency>
    <dependency><groupId>org.apache.commons</groupId><artifactId>commons-csv</artifactId></dependency>
    <dependency><groupId>io.micrometer</groupId><artifactId>micrometer-core</artifactId></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId></dependency>
  </dependencies>
  <profiles>
    <profile>
      <!-- Inactive in the launcher's build, which neither builds nor downloads test support. -->
      <id>test-support</id>
      <activation><property><name>!maven.test.skip</name></property></activation>
      <dependencies>
        <dependency><groupId>io.elanus</groupId><artifactId>elanus-testkit</artifactId><scope>test</scope></dependency>
      </dependencies>
    </profile>
  </profiles>
</project>
