<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <groupId>io.elanus</groupId>
  <artifactId>elanus-bom</artifactId>
  <version>0.1.0-SNAPSHOT</version>
  <packaging>pom</packaging>
  <name>Elanus BOM</name>
  <description>
    Versions of the Elanus modules and of the libraries that they share with the Milvus Java SDK. Only applications
    that depend on the unshaded elanus-server need this BOM; elanus-embedded does not.
  </description>
  <licenses>
    <license><name>Apache-2.0</name></license>
  </licenses>

  <properties>
    <grpc.version>1.86.0</grpc.version>
    <protobuf.version>4.37.1</protobuf.version>
  </properties>

  <dependencyManagement>
    <dependencies>
      <dependency><groupId>io.grpc</groupId><artifactId>grpc-bom</artifactId><version>${grpc.version}</version><type>pom</type><scope>import</scope></dependency>
      <dependency><groupId>com.google.protobuf</groupId><artifactId>protobuf-bom</artifactId><version>${protobuf.version}</version><type>pom</type><scope>import</scope></dependency>
      <dependency><groupId>io.elanus</groupId><artifactId>elanus-base</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.elanus</groupId><artifactId>elanus-wire-proto</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.elanus</groupId><artifactId>elanus-wire</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.elanus</groupId><artifactId>elanus-common-ingest</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.elanus</groupId><artifactId>elanus-common-upgrade</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.elanus</groupId><artifactId>elanus-engine-text</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.elanus</groupId><artifactId>elanus-engine-model</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.elanus</groupId><artifactId>elanus-common-inference</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.elanus</groupId><artifactId>elanus-engine-expr</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.elanus</groupId><artifactId>elanus-engine-index</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.elanus</groupId><artifactId>elanus-engine-storage</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.elanus</groupId><artifactId>elanus-engine-log</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.elanus</groupId><artifactId>elanus-engine-segment</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.elanus</groupId><artifactId>elanus-testkit</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.elanus</groupId><artifactId>elanus-adapter-etcd</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.elanus</groupId><artifactId>elanus-adapter-kafka</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.elanus</groupId><artifactId>elanus-adapter-s3</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.elanus</groupId><artifactId>elanus-role-coord</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.elanus</groupId><artifactId>elanus-role-streaming</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.elanus</groupId><artifactId>elanus-role-query</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.elanus</groupId><artifactId>elanus-role-data</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.elanus</groupId><artifactId>elanus-role-proxy</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.elanus</groupId><artifactId>elanus-embedded</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.elanus</groupId><artifactId>elanus-languages</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.elanus</groupId><artifactId>elanus-spring-boot-starter</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.elanus</groupId><artifactId>elanus-frontend</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.elanus</groupId><artifactId>elanus-server</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.elanus</groupId><artifactId>elanus-cli</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.elanus</groupId><artifactId>elanus-dist</artifactId><version>${project.version}</version></dependency>
    </dependencies>
  </dependencyManagement>

  <build>
    <pluginManagement>
      <plugins>
        <plugin><artifactId>maven-install-plugin</artifactId><version>3.2.0</version></plugin>
        <plugin><artifactId>maven-deploy-plugin</artifactId><version>3.2.0</version></plugin>
        <plugin><artifactId>maven-clean-plugin</artifactId><version>3.5.0</version></plugin>
      </plugins>
    </pluginManagement>
  </build>
</project>
