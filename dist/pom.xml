<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.elanus</groupId>
    <artifactId>elanus</artifactId>
    <version>0.1.0-SNAPSHOT</version>
    <relativePath>../pom.xml</relativePath>
  </parent>
  <artifactId>elanus-dist</artifactId>
  <name>Elanus distribution</name>
  <properties>
    <cluster.groups>io.etcd,io.vertx,dev.failsafe,javax.annotation,org.apache.kafka,software.amazon.awssdk,org.reactivestreams</cluster.groups>
    <cluster.artifacts>elanus-adapter-etcd,elanus-adapter-kafka,elanus-adapter-s3,netty-codec-classes-quic,netty-codec-http3,netty-resolver-dns,netty-codec-dns,netty-tcnative-classes</cluster.artifacts>
  </properties>
  <dependencies>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-server</artifactId></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-adapter-etcd</artifactId></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-adapter-kafka</artifactId></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-adapter-s3</artifactId></dependency>
    <!-- Optional for programs that embed a server. -->
    <dependency><groupId>com.microsoft.onnxruntime</groupId><artifactId>onnxruntime</artifactId><scope>runtime</scope></dependency>
    <dependency><groupId>ai.djl.huggingface</groupId><artifactId>tokenizers</artifactId><scope>runtime</scope></dependency>
    <dependency><groupId>commons-cli</groupId><artifactId>commons-cli</artifactId></dependency>
    <dependency><groupId>ch.qos.logback</groupId><artifactId>logback-classic</artifactId></dependency>
    <dependency><groupId>tools.jackson.core</groupId><artifactId>jackson-databind</artifactId></dependency>
    <dependency><groupId>io.opentelemetry</groupId><artifactId>opentelemetry-sdk-trace</artifactId></dependency>
    <dependency>
      <groupId>io.opentelemetry</groupId><artifactId>opentelemetry-exporter-otlp</artifactId>
      <exclusions>
        <!-- The JDK's HTTP client and the gRPC that is here already do the same without another two libraries. -->
        <exclusion><groupId>io.opentelemetry</groupId><artifactId>opentelemetry-exporter-sender-okhttp</artifactId></exclusion>
      </exclusions>
    </dependency>
    <dependency><groupId>io.opentelemetry</groupId><artifactId>opentelemetry-exporter-sender-jdk</artifactId><scope>runtime</scope></dependency>
    <dependency><groupId>io.opentelemetry</groupId><artifactId>opentelemetry-exporter-sender-grpc-managed-channel</artifactId><scope>runtime</scope></dependency>
    <dependency><groupId>com.tngtech.archunit</groupId><artifactId>archunit-junit6</artifactId><scope>test</scope></dependency>
  </dependencies>
  <build>
    <plugins>
      <plugin>
        <artifactId>maven-jar-plugin</artifactId>
      </plugin>
      <!--
        target/elanus/lib: what every command has on its class path. lib/cluster: what only the processes of a cluster
        need besides; a standalone server starts sooner without it.
      -->
      <plugin>
        <artifactId>maven-dependency-plugin</artifactId>
        <executions>
          <execution>
            <id>copy-libraries</id>
            <phase>package</phase>
            <goals><goal>copy-dependencies</goal></goals>
            <configuration>
              <outputDirectory>${project.build.directory}/elanus/lib</outputDirectory>
              <includeScope>runtime</includeScope>
              <excludeGroupIds>${cluster.groups}</excludeGroupIds>
              <excludeArtifactIds>${cluster.artifacts}</excludeArtifactIds>
              <overWriteSnapshots>true</overWriteSnapshots>
              <overWriteIfNewer>true</overWriteIfNewer>
            </configuration>
          </execution>
          <execution>
            <id>copy-cluster-groups</id>
            <phase>package</phase>
            <goals><goal>copy-dependencies</goal></goals>
            <configuration>
              <outputDirectory>${project.build.directory}/elanus/lib/cluster</outputDirectory>
              <includeScope>runtime</includeScope>
              <includeGroupIds>${cluster.groups}</includeGroupIds>
              <overWriteSnapshots>true</overWriteSnapshots>
              <overWriteIfNewer>true</overWriteIfNewer>
            </configuration>
          </execution>
          <execution>
            <id>copy-cluster-artifacts</id>
            <phase>package</phase>
            <goals><goal>copy-dependencies</goal></goals>
            <configuration>
              <outputDirectory>${project.build.directory}/elanus/lib/cluster</outputDirectory>
              <includeScope>runtime</includeScope>
              <includeArtifactIds>${cluster.artifacts}</includeArtifactIds>
              <overWriteSnapshots>true</overWriteSnapshots>
              <overWriteIfNewer>true</overWriteIfNewer>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <artifactId>maven-antrun-plugin</artifactId><version>3.1.0</version>
        <executions>
          <execution>
            <!-- A library that is no longer used must not stay on the class path. -->
            <id>empty-lib</id>
            <phase>prepare-package</phase>
            <goals><goal>run</goal></goals>
            <configuration><target><delete dir="${project.build.directory}/elanus/lib"/></target></configuration>
          </execution>
          <execution>
            <id>assemble</id>
            <phase>package</phase>
            <goals><goal>run</goal></goals>
            <configuration>
              <target>
                <delete file="${project.build.directory}/elanus/elanus.jsa"/>
                <copy file="${project.build.directory}/${project.build.finalName}.jar" todir="${project.build.directory}/elanus/lib" overwrite="true" preservelastmodified="true"/>
                <touch file="${project.build.directory}/elanus/lib/.complete"/>
                <!-- A training run writes the class archive; without it the server works too, it only starts slower. -->
                <exec executable="${project.basedir}/../bin/elanus" failonerror="false" output="${project.build.directory}/training.log" timeout="180000">
                  <env key="ELANUS_CDS_OUTPUT" value="${project.build.directory}/elanus/elanus.jsa"/>
                  <arg value="train"/>
                </exec>
              </target>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
