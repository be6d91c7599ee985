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
    <!-- Leaves target/elanus as it is, for test runs beside a server that was started from it. -->
    <assembly.skip>false</assembly.skip>
    <cluster.groups>io.etcd,io.vertx,dev.failsafe,javax.annotation,org.apache.kafka,software.amazon.awssdk,org.reactivestreams</cluster.groups>
    <cluster.artifacts>elanus-adapter-etcd,elanus-adapter-kafka,elanus-adapter-s3,netty-codec-classes-quic,netty-codec-http3,netty-resolver-dns,netty-codec-dns,netty-tcnative-classes</cluster.artifacts>
  </properties>
  <dependencies>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-server</artifactId></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-cli</artifactId></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-common-upgrade</artifactId></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-adapter-etcd</artifactId></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-adapter-kafka</artifactId></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-adapter-s3</artifactId></dependency>
    <!-- An extra, whose libraries are copied to lib/cloud. -->
    <dependency>
      <groupId>io.elanus</groupId><artifactId>elanus-adapter-cloud</artifactId><version>${project.version}</version><scope>provided</scope>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
    <!-- Built first, but not on the class path: it runs in a child process of `elanus import`. -->
    <dependency>
      <groupId>io.elanus</groupId><artifactId>elanus-engine-documents</artifactId><version>${project.version}</version><scope>provided</scope>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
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
        <!-- The JDK and gRPC senders below replace OkHttp and its dependencies. -->
        <exclusion><groupId>io.opentelemetry</groupId><artifactId>opentelemetry-exporter-sender-okhttp</artifactId></exclusion>
      </exclusions>
    </dependency>
    <dependency><groupId>io.opentelemetry</groupId><artifactId>opentelemetry-exporter-sender-jdk</artifactId><scope>runtime</scope></dependency>
    <dependency><groupId>io.opentelemetry</groupId><artifactId>opentelemetry-exporter-sender-grpc-managed-channel</artifactId><scope>runtime</scope></dependency>
  </dependencies>
  <build>
    <plugins>
      <plugin>
        <artifactId>maven-jar-plugin</artifactId>
      </plugin>
      <!--
        target/elanus/lib is on the class path of every command. lib/cluster has the additional libraries of the
        cluster roles; leaving them out shortens the startup of a standalone server.
      -->
      <plugin>
        <artifactId>maven-dependency-plugin</artifactId>
        <configuration><skip>${assembly.skip}</skip></configuration>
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
        <artifactId>maven-antrun-plugin</artifactId><version>3.2.0</version>
        <executions>
          <execution>
            <!-- For `elanus version`. The file is empty outside a Git checkout. -->
            <id>record-commit</id>
            <phase>process-classes</phase>
            <goals><goal>run</goal></goals>
            <configuration>
              <target>
                <exec executable="git" dir="${project.basedir}/.." failifexecutionfails="false" outputproperty="commit" errorproperty="git.error">
                  <arg line="--git-dir=.git describe --always --dirty --abbrev=12 --exclude=*"/>
                </exec>
                <property name="commit" value=""/>
                <echo file="${project.build.outputDirectory}/io/elanus/dist/commit.txt" message="${commit}"/>
              </target>
            </configuration>
          </execution>
          <execution>
            <!-- A library that is no longer used must not stay on the class path. -->
            <id>empty-lib</id>
            <phase>prepare-package</phase>
            <goals><goal>run</goal></goals>
            <configuration>
              <skip>${assembly.skip}</skip>
              <target><delete dir="${project.build.directory}/elanus/lib"/></target>
            </configuration>
          </execution>
          <execution>
            <id>assemble</id>
            <phase>package</phase>
            <goals><goal>run</goal></goals>
            <configuration>
              <skip>${assembly.skip}</skip>
              <target>
                <!-- The launcher trains a new cache on its next use. -->
                <delete dir="${project.build.directory}/elanus/aot"/>
                <copy file="${project.build.directory}/${project.build.finalName}.jar" todir="${project.build.directory}/elanus/lib" overwrite="true" preservelastmodified="true"/>
                <loadfile property="parsers" srcFile="${project.basedir}/../engine/documents/target/classpath.txt"/>
                <copy todir="${project.build.directory}/elanus/lib/documents" flatten="true">
                  <path path="${parsers}:${io.elanus:elanus-engine-documents:jar}"/>
                </copy>
                <loadfile property="clouds" srcFile="${project.basedir}/../adapter/cloud/target/classpath.txt"/>
                <copy todir="${project.build.directory}/elanus/lib/cloud" flatten="true">
                  <path path="${clouds}:${io.elanus:elanus-adapter-cloud:jar}"/>
                </copy>
                <!-- lib and lib/cluster precede lib/cloud on the class path. -->
                <delete>
                  <fileset dir="${project.build.directory}/elanus/lib/cloud">
                    <or>
                      <present targetdir="${project.build.directory}/elanus/lib"/>
                      <present targetdir="${project.build.directory}/elanus/lib/cluster"/>
                    </or>
                  </fileset>
                </delete>
                <!-- The launcher compares this checksum with the sources to decide whether to rebuild. -->
                <exec executable="${project.basedir}/../bin/elanus" failonerror="true" output="${project.build.directory}/elanus/lib/.complete">
                  <arg value="source-checksum"/>
                </exec>
              </target>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
  <profiles>
    <profile>
      <!-- Inactive in the launcher's build, which neither builds nor downloads test support. -->
      <id>test-support</id>
      <activation><property><name>!maven.test.skip</name></property></activation>
      <dependencies>
        <dependency><groupId>com.tngtech.archunit</groupId><artifactId>archunit-junit6</artifactId><scope>test</scope></dependency>
      </dependencies>
    </profile>
  </profiles>
</project>
