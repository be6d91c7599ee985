<?xml version="1.0" encoding="UTF-8"?>
<!-- Tests the Spring Boot starter. Not a module of the Elanus build; ../run.sh adds the example's WordCountModel and runs it. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>com.example</groupId>
  <artifactId>spring</artifactId>
  <version>1</version>

  <properties>
    <maven.compiler.release>25</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
  </properties>

  <dependencyManagement>
    <dependencies>
      <!-- Spring Boot 3.5 selects JUnit 5.12, which is too old for ElanusExtension. -->
      <dependency><groupId>org.junit</groupId><artifactId>junit-bom</artifactId><version>6.1.3</version><type>pom</type><scope>import</scope></dependency>
      <dependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-dependencies</artifactId><version>${boot.version}</version><type>pom</type><scope>import</scope></dependency>
    </dependencies>
  </dependencyManagement>

  <dependencies>
    <dependency><groupId>io.elanus</groupId><artifactId>elanus-spring-boot-starter</artifactId><version>0.1.0-SNAPSHOT</version></dependency>
    <dependency><groupId>org.springframework.ai</groupId><artifactId>spring-ai-starter-vector-store-milvus</artifactId><version>1.1.3</version></dependency>
    <dependency><groupId>org.junit.jupiter</groupId><artifactId>junit-jupiter</artifactId><scope>test</scope></dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin><artifactId>maven-compiler-plugin</artifactId><version>3.16.0</version></plugin>
      <plugin>
        <artifactId>maven-surefire-plugin</artifactId><version>3.7.0</version>
        <configuration><argLine>-XX:TieredStopAtLevel=1 -Dlogging.level.root=warn -Dspring.main.banner-mode=off</argLine></configuration>
        <executions>
          <execution>
            <id>default-test</id>
            <configuration><includes><include>VectorStoreTest</include></includes></configuration>
          </execution>
          <execution>
            <id>without-spring-ai</id>
            <goals><goal>test</goal></goals>
            <configuration>
              <includes><include>WithoutSpringAiTest</include></includes>
              <classpathDependencyExcludes><exclude>org.springframework.ai:*</exclude><exclude>io.milvus:*</exclude></classpathDependencyExcludes>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
