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
  <artifactId>elanus-common-upgrade</artifactId>
  <name>Elanus upgrade</name>
  <dependencies>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-base</artifactId></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-wire</artifactId></dependency>
    <dependency><groupId>tools.jackson.core</groupId><artifactId>jackson-databind</artifactId></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-engine-storage</artifactId></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-engine-log</artifactId></dependency>
  </dependencies>
</project>
