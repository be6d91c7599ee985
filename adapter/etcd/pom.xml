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
  <artifactId>elanus-adapter-etcd</artifactId>
  <name>Elanus adapter: etcd</name>
  <dependencies>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-base</artifactId></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-engine-storage</artifactId></dependency>
    <dependency><groupId>io.etcd</groupId><artifactId>jetcd-core</artifactId></dependency>
    <!-- Netty needs it to read PKCS #1 and SEC 1 keys, which etcd's usual tools generate. -->
    <dependency><groupId>org.bouncycastle</groupId><artifactId>bcpkix-jdk18on</artifactId><scope>runtime</scope></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId></dependency>
  </dependencies>
  <profiles>
    <profile>
      <!-- Inactive in the launcher's build, which neither builds nor downloads test support. -->
      <id>test-support</id>
      <activation><property><name>!maven.test.skip</name></property></activation>
      <dependencies>
        <dependency><groupId>io.elanus</groupId><artifactId>elanus-testkit</artifactId><scope>test</scope></dependency>
        <dependency><groupId>io.elanus</groupId><artifactId>elanus-engine-storage</artifactId><version>${project.version}</version><type>test-jar</type><scope>test</scope></dependency>
      </dependencies>
    </profile>
  </profiles>
</project>
