<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.elanus</groupId>
    <artifactId>elanus-embedded-parent</artifactId>
    <version>0.1.0-SNAPSHOT</version>
    <relativePath>../pom.xml</relativePath>
  </parent>
  <artifactId>elanus-languages</artifactId>
  <name>Elanus languages</name>
  <description>Chinese, Japanese and Korean dictionaries, ICU and language profiles for elanus-embedded.</description>
  <dependencies>
    <dependency><groupId>com.huaban</groupId><artifactId>jieba-analysis</artifactId><optional>true</optional></dependency>
    <dependency><groupId>com.ibm.icu</groupId><artifactId>icu4j</artifactId><optional>true</optional></dependency>
    <dependency><groupId>com.optimaize.languagedetector</groupId><artifactId>language-detector</artifactId><optional>true</optional></dependency>
    <dependency><groupId>org.apache.lucene</groupId><artifactId>lucene-analysis-kuromoji</artifactId><optional>true</optional></dependency>
    <dependency><groupId>org.apache.lucene</groupId><artifactId>lucene-analysis-nori</artifactId><optional>true</optional></dependency>
  </dependencies>
  <build>
    <plugins>
      <plugin>
        <artifactId>maven-shade-plugin</artifactId>
        <configuration>
          <artifactSet>
            <includes>
              <include>com.huaban:jieba-analysis</include>
              <include>com.ibm.icu:icu4j</include>
              <include>com.optimaize.languagedetector:language-detector</include>
              <include>org.apache.lucene:lucene-analysis-kuromoji</include>
              <include>org.apache.lucene:lucene-analysis-nori</include>
            </includes>
          </artifactSet>
          <filters combine.children="append">
            <filter>
              <artifact>com.huaban:jieba-analysis</artifact>
              <includes><include>dict.txt</include><include>prob_emit.txt</include></includes>
            </filter>
            <filter>
              <artifact>com.optimaize.languagedetector:language-detector</artifact>
              <includes><include>languages/*</include></includes>
            </filter>
          </filters>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
