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
  <artifactId>elanus-it</artifactId>
  <name>Elanus integration tests</name>
  <properties>
    <forbiddenapis.skip>true</forbiddenapis.skip>
  </properties>
  <dependencies>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-server</artifactId><scope>test</scope></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-testkit</artifactId><scope>test</scope></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-engine-expr</artifactId><version>${project.version}</version><type>test-jar</type><scope>test</scope></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-dist</artifactId><scope>test</scope></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-process</artifactId><version>${project.version}</version><scope>test</scope></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-adapter-etcd</artifactId><scope>test</scope></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-adapter-kafka</artifactId><scope>test</scope></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><scope>test</scope></dependency>
    <!-- The Kafka broker needs a newer version than Jackson 3 depends on. -->
    <dependency><groupId>com.fasterxml.jackson.core</groupId><artifactId>jackson-annotations</artifactId><version>${jackson.annotations.version}</version><scope>test</scope></dependency>
    <dependency><groupId>org.junit.platform</groupId><artifactId>junit-platform-launcher</artifactId><scope>test</scope></dependency>
    <dependency><groupId>io.milvus</groupId><artifactId>milvus-sdk-java</artifactId><scope>test</scope></dependency>
    <dependency><groupId>ch.qos.logback</groupId><artifactId>logback-classic</artifactId><scope>test</scope></dependency>
  </dependencies>
  <build>
    <plugins>
      <plugin>
        <!-- The example is a separate project; compile its source here for QuickstartIT. -->
        <groupId>org.codehaus.mojo</groupId><artifactId>build-helper-maven-plugin</artifactId><version>3.9.1</version>
        <executions>
          <execution>
            <id>examples</id>
            <phase>generate-test-sources</phase>
            <goals><goal>add-test-source</goal></goals>
            <configuration><sources><source>${project.basedir}/../../examples/java/src/main/java</source></sources></configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
  <profiles>
    <profile>
      <!--
        This module is built last, when Maven's other thread is idle. To distribute the tests over several JVMs,
        Maven loads their classes itself, which it cannot do on an older JDK.
      -->
      <id>two-forks</id>
      <activation><jdk>[25,)</jdk></activation>
      <properties><forkCount>2</forkCount></properties>
    </profile>
    <profile>
      <!-- The tests with @Tag("simd") get JVMs with the optimizing compiler, and so the kernels that servers use. -->
      <id>full</id>
      <build>
        <plugins>
          <plugin>
            <artifactId>maven-failsafe-plugin</artifactId>
            <executions>
              <execution>
                <id>integration</id>
                <configuration><excludedGroups>simd</excludedGroups></configuration>
              </execution>
              <execution>
                <id>simd</id>
                <goals><goal>integration-test</goal><goal>verify</goal></goals>
                <configuration>
                  <excludedGroups>!simd</excludedGroups>
                  <argLine>${test.jvm.flags} -XX:TieredStopAtLevel=4</argLine>
                  <summaryFile>${project.build.directory}/failsafe-reports/simd-summary.xml</summaryFile>
                </configuration>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
