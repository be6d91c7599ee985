<?xml version="1.0" encoding="UTF-8"?>
<!-- Tests elanus-process as a project on JDK 17 sees it. Not a module of the Elanus build; see test/e2e/test_release.py. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>com.example</groupId>
  <artifactId>java17</artifactId>
  <version>1</version>

  <properties>
    <maven.compiler.release>17</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <test>ProcessTest*</test>
  </properties>

  <repositories>
    <repository><id>elanus</id><url>file://${elanus.release}/maven</url></repository>
  </repositories>

  <dependencies>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-process</artifactId><version>0.1.0-SNAPSHOT</version><scope>test</scope></dependency>
    <dependency><groupId>org.junit.jupiter</groupId><artifactId>junit-jupiter</artifactId><version>6.1.3</version><scope>test</scope></dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <artifactId>maven-compiler-plugin</artifactId><version>3.16.0</version>
        <configuration><testIncludes><include>**/${test}.java</include></testIncludes></configuration>
      </plugin>
      <plugin><artifactId>maven-resources-plugin</artifactId><version>3.5.0</version></plugin>
      <plugin><artifactId>maven-surefire-plugin</artifactId><version>3.7.0</version></plugin>
    </plugins>
  </build>

  <profiles>
    <profile>
      <id>spring</id>
      <properties><test>SpringTest</test></properties>
      <dependencies>
        <!-- The oldest supported version. -->
        <dependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-autoconfigure</artifactId><version>3.5.16</version></dependency>
      </dependencies>
    </profile>
  </profiles>
</project>
