<?xml version="1.0" encoding="UTF-8"?>
<!-- Tests the shaded artifacts as an application sees them. Not a module of the Elanus build; see ../run.sh. -->
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <groupId>com.example</groupId>
  <artifactId>application</artifactId>
  <version>1</version>

  <properties>
    <maven.compiler.release>25</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
  </properties>

  <dependencies>
    <dependency><groupId>dev.langchain4j</groupId><artifactId>langchain4j-milvus</artifactId><version>1.18.1-beta28</version></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-embedded</artifactId><version>0.1.0-SNAPSHOT</version></dependency>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-languages</artifactId><version>0.1.0-SNAPSHOT</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-nop</artifactId><version>2.0.20</version></dependency>
    <dependency><groupId>org.junit.jupiter</groupId><artifactId>junit-jupiter</artifactId><version>6.1.3</version><scope>test</scope></dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin><artifactId>maven-compiler-plugin</artifactId><version>3.16.0</version></plugin>
      <plugin>
        <artifactId>maven-surefire-plugin</artifactId><version>3.7.0</version>
        <configuration>
          <argLine>--add-modules jdk.incubator.vector -XX:TieredStopAtLevel=1</argLine>
          <!-- Each class has its own JVM, so that it sees the first start of a server. -->
          <reuseForks>false</reuseForks>
        </configuration>
        <executions>
          <execution>
            <id>default-test</id>
            <configuration><includes><include>LanguagesTest</include></includes></configuration>
          </execution>
          <execution>
            <id>without-languages</id>
            <goals><goal>test</goal></goals>
            <configuration>
              <excludes><exclude>LanguagesTest</exclude></excludes>
              <classpathDependencyExcludes><exclude>io.elanus:elanus-languages</exclude></classpathDependencyExcludes>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
