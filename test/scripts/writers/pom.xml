<?xml version="1.0" encoding="UTF-8"?>
<!-- The class path of Writer.java. Not a module of the Elanus build. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>io.elanus</groupId>
  <artifactId>elanus-writer-test</artifactId>
  <version>1</version>

  <dependencies>
    <dependency><groupId>io.milvus</groupId><artifactId>milvus-sdk-java</artifactId><version>2.6.22</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-nop</artifactId><version>2.0.20</version></dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin><artifactId>maven-dependency-plugin</artifactId><version>3.11.0</version></plugin>
    </plugins>
  </build>
</project>
