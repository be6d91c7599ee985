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
  <artifactId>elanus-server</artifactId>
  <name>Elanus server</name>
  <dependencies>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-base</artifactId></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-wire</artifactId></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-wire-proto</artifactId></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-engine-text</artifactId></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-engine-segment</artifactId></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-common-inference</artifactId></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-common-upgrade</artifactId></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-role-coord</artifactId></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-role-streaming</artifactId></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-role-query</artifactId></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-role-data</artifactId></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-role-proxy</artifactId></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-frontend</artifactId></dependency>
    <dependency><groupId>io.grpc</groupId><artifactId>grpc-netty</artifactId></dependency>
    <dependency><groupId>tools.jackson.core</groupId><artifactId>jackson-databind</artifactId></dependency>
    <dependency><groupId>com.github.ben-manes.caffeine</groupId><artifactId>caffeine</artifactId></dependency>
    <dependency><groupId>io.grpc</groupId><artifactId>grpc-services</artifactId></dependency>
    <dependency><groupId>io.micrometer</groupId><artifactId>micrometer-registry-prometheus</artifactId></dependency>
    <dependency><groupId>org.bouncycastle</groupId><artifactId>bcpkix-jdk18on</artifactId></dependency>
    <dependency><groupId>org.snakeyaml</groupId><artifactId>snakeyaml-engine</artifactId></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId></dependency>
    <!-- Only for ElanusExtension; users of JUnit bring their own. -->
    <dependency><groupId>org.junit.jupiter</groupId><artifactId>junit-jupiter-api</artifactId><scope>provided</scope></dependency>
  </dependencies>
  <build>
    <plugins>
      <!-- Copies the console's htm into the jar, so that it is no dependency of a program that embeds it. -->
      <plugin>
        <artifactId>maven-dependency-plugin</artifactId>
        <executions>
          <execution>
            <id>console-libraries</id>
            <phase>generate-resources</phase>
            <goals><goal>unpack</goal></goals>
            <configuration>
              <outputDirectory>${project.build.outputDirectory}/io/elanus/server/management/console/lib</outputDirectory>
              <overWriteReleases>true</overWriteReleases>
              <artifactItems>
                <artifactItem>
                  <groupId>org.mvnpm</groupId><artifactId>htm</artifactId><version>${htm.version}</version>
                  <includes>**/htm.umd.js,**/LICENSE</includes>
                  <fileMappers>
                    <fileMapper implementation="org.codehaus.plexus.components.io.filemappers.FlattenFileMapper"/>
                    <fileMapper implementation="org.codehaus.plexus.components.io.filemappers.RegExpFileMapper">
                      <pattern>LICENSE</pattern><replacement>htm.LICENSE</replacement>
                    </fileMapper>
                  </fileMappers>
                </artifactItem>
              </artifactItems>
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
      </dependencies>
    </profile>
  </profiles>
</project>
