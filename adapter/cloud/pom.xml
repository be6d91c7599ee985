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
  <artifactId>elanus-adapter-cloud</artifactId>
  <name>Elanus adapter: Azure Blob Storage and Google Cloud Storage</name>
  <dependencyManagement>
    <dependencies>
      <!-- Each family of libraries in one version. -->
      <dependency><groupId>com.fasterxml.jackson.core</groupId><artifactId>jackson-databind</artifactId><version>${jackson2.core.version}</version></dependency>
      <dependency><groupId>com.fasterxml.jackson.datatype</groupId><artifactId>jackson-datatype-jsr310</artifactId><version>${jackson2.core.version}</version></dependency>
      <dependency><groupId>com.google.auth</groupId><artifactId>google-auth-library-credentials</artifactId><version>${google.auth.version}</version></dependency>
      <dependency><groupId>com.google.http-client</groupId><artifactId>google-http-client</artifactId><version>${google.http.version}</version></dependency>
      <dependency><groupId>com.google.http-client</groupId><artifactId>google-http-client-gson</artifactId><version>${google.http.version}</version></dependency>
      <!-- The versions that gRPC gives the server, which take precedence at run time. -->
      <dependency><groupId>com.google.guava</groupId><artifactId>guava</artifactId><version>33.8.0-android</version></dependency>
      <dependency><groupId>com.google.code.gson</groupId><artifactId>gson</artifactId><version>2.15.0</version></dependency>
    </dependencies>
  </dependencyManagement>
  <dependencies>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-base</artifactId></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-engine-storage</artifactId></dependency>
    <dependency><groupId>dev.failsafe</groupId><artifactId>failsafe</artifactId><version>${failsafe.version}</version></dependency>
    <!-- The JDK's HTTP client replaces Netty, of which Azure needs another version than the server. -->
    <dependency>
      <groupId>com.azure</groupId><artifactId>azure-storage-blob</artifactId><version>${azure.blob.version}</version>
      <exclusions><exclusion><groupId>com.azure</groupId><artifactId>azure-core-http-netty</artifactId></exclusion></exclusions>
    </dependency>
    <dependency>
      <groupId>com.azure</groupId><artifactId>azure-identity</artifactId><version>${azure.identity.version}</version>
      <exclusions>
        <exclusion><groupId>com.azure</groupId><artifactId>azure-core-http-netty</artifactId></exclusion>
        <!-- Needed only for the key rings of desktops. -->
        <exclusion><groupId>com.microsoft.azure</groupId><artifactId>msal4j-persistence-extension</artifactId></exclusion>
        <exclusion><groupId>net.java.dev.jna</groupId><artifactId>*</artifactId></exclusion>
      </exclusions>
    </dependency>
    <dependency><groupId>com.azure</groupId><artifactId>azure-core-http-jdk-httpclient</artifactId><version>${azure.http.version}</version></dependency>
    <!-- The client of the JSON API. google-cloud-storage wraps it, and adds a gRPC stack of its own. -->
    <dependency>
      <groupId>com.google.apis</groupId><artifactId>google-api-services-storage</artifactId><version>${google.storage.version}</version>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
    <dependency>
      <groupId>com.google.api-client</groupId><artifactId>google-api-client</artifactId><version>${google.client.version}</version>
      <exclusions>
        <exclusion><groupId>org.apache.httpcomponents</groupId><artifactId>*</artifactId></exclusion>
        <exclusion><groupId>com.google.http-client</groupId><artifactId>google-http-client-apache-v2</artifactId></exclusion>
        <exclusion><groupId>commons-codec</groupId><artifactId>commons-codec</artifactId></exclusion>
      </exclusions>
    </dependency>
    <dependency>
      <groupId>com.google.auth</groupId><artifactId>google-auth-library-oauth2-http</artifactId><version>${google.auth.version}</version>
      <exclusions><exclusion><groupId>org.apache.httpcomponents</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
  </dependencies>
  <build>
    <plugins>
      <!-- dist copies these to lib/cloud, so that they have no say in the versions of the server's libraries. -->
      <plugin>
        <artifactId>maven-dependency-plugin</artifactId>
        <executions>
          <execution>
            <phase>package</phase>
            <goals><goal>build-classpath</goal></goals>
            <configuration>
              <includeScope>runtime</includeScope>
              <outputFile>${project.build.directory}/classpath.txt</outputFile>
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
        <dependency><groupId>io.elanus</groupId><artifactId>elanus-testkit</artifactId><scope>test</scope></dependency>
        <dependency><groupId>io.elanus</groupId><artifactId>elanus-engine-storage</artifactId><version>${project.version}</version><type>test-jar</type><scope>test</scope></dependency>
        <dependency><groupId>io.elanus</groupId><artifactId>elanus-engine-log</artifactId><scope>test</scope></dependency>
        <dependency><groupId>io.elanus</groupId><artifactId>elanus-engine-log</artifactId><version>${project.version}</version><type>test-jar</type><scope>test</scope></dependency>
      </dependencies>
    </profile>
    <profile>
      <id>analysis</id>
      <build>
        <plugins>
          <plugin>
            <artifactId>maven-enforcer-plugin</artifactId>
            <executions>
              <execution>
                <id>tools-and-dependencies</id>
                <configuration>
                  <rules>
                    <bannedDependencies>
                      <!-- azure-core needs Jackson 2, whose packages differ from those of Jackson 3. -->
                      <includes combine.children="append"><include>com.fasterxml.jackson.core:jackson-databind</include></includes>
                    </bannedDependencies>
                  </rules>
                </configuration>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
