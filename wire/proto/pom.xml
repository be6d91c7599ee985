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
  <artifactId>elanus-wire-proto</artifactId>
  <name>Elanus wire: protocol stubs</name>
  <properties><forbiddenapis.skip>true</forbiddenapis.skip><checkstyle.skip>true</checkstyle.skip></properties>
  <dependencies>
    <dependency><groupId>com.google.protobuf</groupId><artifactId>protobuf-java</artifactId></dependency>
    <dependency><groupId>io.grpc</groupId><artifactId>grpc-stub</artifactId></dependency>
    <dependency><groupId>io.grpc</groupId><artifactId>grpc-protobuf</artifactId></dependency>
  </dependencies>
  <build>
    <extensions>
      <extension><groupId>kr.motd.maven</groupId><artifactId>os-maven-plugin</artifactId><version>1.7.1</version></extension>
    </extensions>
    <plugins>
      <!-- The .proto files come from the official SDK's jar. Only their Java packages are renamed, so that the
           SDK and the server can be loaded in the same JVM. -->
      <plugin>
        <artifactId>maven-dependency-plugin</artifactId>
        <executions>
          <execution>
            <id>unpack-contract</id>
            <phase>initialize</phase>
            <goals><goal>unpack</goal></goals>
            <configuration>
              <artifactItems>
                <artifactItem>
                  <groupId>io.milvus</groupId><artifactId>milvus-sdk-java</artifactId><version>${milvus.sdk.version}</version>
                  <includes>*.proto</includes>
                  <excludes>tokenizer.proto</excludes>
                  <outputDirectory>${project.build.directory}/sdk-${milvus.sdk.version}</outputDirectory>
                </artifactItem>
              </artifactItems>
              <markersDirectory>${project.build.directory}/sdk-${milvus.sdk.version}/markers</markersDirectory>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <artifactId>maven-antrun-plugin</artifactId><version>3.2.0</version>
        <executions>
          <execution>
            <id>rename-java-packages</id>
            <phase>generate-sources</phase>
            <goals><goal>run</goal></goals>
            <configuration>
              <target>
                <!-- Unchanged files are not copied again, so a rebuild skips generation and compilation. -->
                <copy todir="${project.build.directory}/proto-${milvus.sdk.version}" encoding="UTF-8">
                  <fileset dir="${project.build.directory}/sdk-${milvus.sdk.version}" includes="*.proto"/>
                  <filterchain>
                    <replaceregex pattern="^option java_package.*$" replace=""/>
                    <!-- One Java package per file, because msg.proto repeats message names of milvus.proto. -->
                    <replaceregex pattern="^package milvus\.proto\.(\w+);" replace="\0 option java_package = &quot;io.elanus.wire.proto.\1&quot;;"/>
                  </filterchain>
                </copy>
                <copy file="newer.proto" todir="${project.build.directory}/proto-${milvus.sdk.version}"/>
                <copy file="replication.proto" todir="${project.build.directory}/proto-${milvus.sdk.version}"/>
                <copy file="row_policies.proto" todir="${project.build.directory}/proto-${milvus.sdk.version}"/>
                <copy file="function_chain.proto" todir="${project.build.directory}/proto-${milvus.sdk.version}"/>
              </target>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.xolstice.maven.plugins</groupId><artifactId>protobuf-maven-plugin</artifactId><version>0.6.1</version>
        <configuration>
          <protoSourceRoot>${project.build.directory}/proto-${milvus.sdk.version}</protoSourceRoot>
          <protocArtifact>com.google.protobuf:protoc:${protobuf.version}:exe:${os.detected.classifier}</protocArtifact>
          <checkStaleness>true</checkStaleness>
          <pluginId>grpc-java</pluginId>
          <pluginArtifact>io.grpc:protoc-gen-grpc-java:${grpc.version}:exe:${os.detected.classifier}</pluginArtifact>
        </configuration>
        <executions>
          <execution><goals><goal>compile</goal><goal>compile-custom</goal></goals></execution>
        </executions>
      </plugin>
      <!-- Most modules wait for these 14 MB of generated code, and the Eclipse compiler needs a quarter of javac's time for
           them. -->
      <plugin>
        <artifactId>maven-compiler-plugin</artifactId>
        <configuration>
          <compilerId>eclipse</compilerId>
          <fork>false</fork>
          <proc>none</proc>
          <annotationProcessorPaths combine.self="override"/>
          <compilerArgs combine.self="override"/>
          <compilerArgument combine.self="override"/>
          <showWarnings>false</showWarnings>
        </configuration>
        <dependencies>
          <!-- Must have the version of the plexus-compiler-api that the plugin brings. -->
          <dependency><groupId>org.codehaus.plexus</groupId><artifactId>plexus-compiler-eclipse</artifactId><version>2.17.0</version></dependency>
          <dependency><groupId>org.eclipse.jdt</groupId><artifactId>ecj</artifactId><version>3.47.0</version></dependency>
        </dependencies>
      </plugin>
    </plugins>
  </build>
</project>
