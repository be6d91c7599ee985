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
  <artifactId>elanus-engine-index</artifactId>
  <name>Elanus engine: vector indexes</name>
  <properties>
    <lint.flags>-Xlint:all,-processing,-serial,-classfile,-incubating</lint.flags>
    <test.jit.level>4</test.jit.level>
  </properties>
  <dependencies>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-base</artifactId></dependency>
  </dependencies>
  <build>
    <plugins>
      <plugin>
        <artifactId>maven-compiler-plugin</artifactId>
        <configuration>
          <!-- The vector kernels use an incubator module, which `release` hides from javac. -->
          <release combine.self="override"/>
          <source>25</source>
          <target>25</target>
          <compilerArgs combine.children="append">
            <arg>--add-modules</arg>
            <arg>jdk.incubator.vector</arg>
          </compilerArgs>
        </configuration>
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
      </dependencies>
    </profile>
    <profile>
      <!-- Most kernels use the machine's widest vectors, so their tests are repeated with narrower ones. -->
      <id>full</id>
      <build>
        <plugins>
          <plugin>
            <artifactId>maven-surefire-plugin</artifactId>
            <executions>
              <execution>
                <id>kernels-128-bit</id>
                <goals><goal>test</goal></goals>
                <configuration>
                  <test>*KernelsTest</test>
                  <argLine>${test.jvm.flags} -XX:MaxVectorSize=16</argLine>
                  <reportNameSuffix>128-bit</reportNameSuffix>
                </configuration>
              </execution>
              <execution>
                <id>kernels-256-bit</id>
                <goals><goal>test</goal></goals>
                <configuration>
                  <test>*KernelsTest</test>
                  <argLine>${test.jvm.flags} -XX:MaxVectorSize=32</argLine>
                  <reportNameSuffix>256-bit</reportNameSuffix>
                </configuration>
              </execution>
              <execution>
                <id>scalar-kernels</id>
                <goals><goal>test</goal></goals>
                <configuration>
                  <test>IvfPagingTest</test>
                  <argLine>${test.jvm.flags} -XX:TieredStopAtLevel=1</argLine>
                </configuration>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
