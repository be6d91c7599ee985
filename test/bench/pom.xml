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
  <artifactId>elanus-bench</artifactId>
  <name>Elanus benchmarks</name>
  <properties><forbiddenapis.skip>true</forbiddenapis.skip></properties>
  <dependencies>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-server</artifactId></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-testkit</artifactId></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-adapter-etcd</artifactId></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-adapter-kafka</artifactId></dependency>
    <dependency><groupId>commons-cli</groupId><artifactId>commons-cli</artifactId></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><scope>test</scope></dependency>
    <!-- The Kafka broker needs a newer version than the one Jackson 3 depends on. -->
    <dependency><groupId>com.fasterxml.jackson.core</groupId><artifactId>jackson-annotations</artifactId><version>${jackson.annotations.version}</version></dependency>
  </dependencies>
  <build>
    <plugins>
      <plugin>
        <!-- Writes the class path for the `run` script. The test scope adds the Kafka broker. -->
        <artifactId>maven-dependency-plugin</artifactId>
        <executions>
          <execution>
            <id>class-path</id>
            <phase>package</phase>
            <goals><goal>build-classpath</goal></goals>
            <configuration><includeScope>test</includeScope><outputFile>${project.build.directory}/class-path</outputFile></configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
