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
  <artifactId>elanus-spring-boot-starter</artifactId>
  <name>Elanus Spring Boot starter</name>
  <description>Starts an embedded Elanus server with a Spring Boot application.</description>
  <properties>
    <!-- Version 2 is untested: its Milvus modules could not be downloaded. The examples, guides and tests use this version too. -->
    <spring-ai.version>1.1.3</spring-ai.version>
  </properties>
  <dependencies>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-embedded</artifactId></dependency>
    <!-- For builds that stop before the package phase, in which elanus-embedded has no classes yet. -->
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-server</artifactId><scope>provided</scope></dependency>
    <dependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-autoconfigure</artifactId><version>${spring-boot.version}</version><scope>provided</scope></dependency>
    <!-- Used only if the application has Spring AI's Milvus starter. Their own dependencies are not needed to compile. -->
    <dependency>
      <groupId>io.milvus</groupId><artifactId>milvus-sdk-java</artifactId><scope>provided</scope>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
    <dependency>
      <groupId>org.springframework.ai</groupId><artifactId>spring-ai-autoconfigure-vector-store-milvus</artifactId><version>${spring-ai.version}</version><scope>provided</scope>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
    <dependency>
      <groupId>org.springframework.ai</groupId><artifactId>spring-ai-model</artifactId><version>${spring-ai.version}</version><scope>provided</scope>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
    <dependency>
      <groupId>org.springframework.ai</groupId><artifactId>spring-ai-vector-store</artifactId><version>${spring-ai.version}</version><scope>provided</scope>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
  </dependencies>
</project>
