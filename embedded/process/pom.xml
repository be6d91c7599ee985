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
  <artifactId>elanus-process</artifactId>
  <name>Elanus process</name>
  <description>Runs an Elanus server as a child process of a Java 17 application.</description>
  <properties>
    <maven.compiler.release>17</maven.compiler.release>
    <!-- This code runs in the application, which has no injected threads. -->
    <forbiddenapis.skip>true</forbiddenapis.skip>
    <!-- dist/package.py publishes the jar, with a POM that depends on the runtime, which is built later. -->
    <maven.install.skip>true</maven.install.skip>
    <maven.deploy.skip>true</maven.deploy.skip>
  </properties>
  <dependencies>
    <dependency><groupId>org.junit.jupiter</groupId><artifactId>junit-jupiter-api</artifactId><scope>provided</scope></dependency>
    <dependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-autoconfigure</artifactId><version>${spring-boot.version}</version><scope>provided</scope></dependency>
  </dependencies>
</project>
