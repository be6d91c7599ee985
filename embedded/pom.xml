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
  <artifactId>elanus-embedded-parent</artifactId>
  <packaging>pom</packaging>
  <name>Elanus embedded parent</name>
  <description>The relocations that the shaded artifacts share. See decision 0018.</description>
  <properties>
    <!-- Otherwise a second build would shade the result of the first. -->
    <maven.jar.forceCreation>true</maven.jar.forceCreation>
    <shade.skip>false</shade.skip>
  </properties>
  <build>
    <pluginManagement>
      <plugins>
        <plugin>
          <artifactId>maven-shade-plugin</artifactId><version>3.6.2</version>
          <executions>
            <execution><goals><goal>shade</goal></goals></execution>
          </executions>
          <configuration>
            <skip>${shade.skip}</skip>
            <!-- The bundled dependencies are declared optional, so applications do not inherit them. -->
            <createDependencyReducedPom>false</createDependencyReducedPom>
            <relocations>
              <relocation><pattern>at.favre.</pattern><shadedPattern>io.elanus.shaded.at.favre.</shadedPattern></relocation>
              <relocation><pattern>ch.qos.logback.</pattern><shadedPattern>io.elanus.shaded.ch.qos.logback.</shadedPattern></relocation>
              <relocation><pattern>com.dynatrace.</pattern><shadedPattern>io.elanus.shaded.com.dynatrace.</shadedPattern></relocation>
              <relocation><pattern>com.fasterxml.</pattern><shadedPattern>io.elanus.shaded.com.fasterxml.</shadedPattern></relocation>
              <relocation><pattern>com.github.benmanes.</pattern><shadedPattern>io.elanus.shaded.com.github.benmanes.</shadedPattern></relocation>
              <relocation><pattern>com.google.</pattern><shadedPattern>io.elanus.shaded.com.google.</shadedPattern></relocation>
              <relocation><pattern>com.ibm.icu.</pattern><shadedPattern>io.elanus.shaded.com.ibm.icu.</shadedPattern></relocation>
              <relocation><pattern>io.grpc.</pattern><shadedPattern>io.elanus.shaded.io.grpc.</shadedPattern></relocation>
              <relocation><pattern>io.micrometer.</pattern><shadedPattern>io.elanus.shaded.io.micrometer.</shadedPattern></relocation>
              <relocation><pattern>io.netty.</pattern><shadedPattern>io.elanus.shaded.io.netty.</shadedPattern></relocation>
              <relocation><pattern>io.perfmark.</pattern><shadedPattern>io.elanus.shaded.io.perfmark.</shadedPattern></relocation>
              <relocation><pattern>io.prometheus.</pattern><shadedPattern>io.elanus.shaded.io.prometheus.</shadedPattern></relocation>
              <relocation><pattern>net.jpountz.</pattern><shadedPattern>io.elanus.shaded.net.jpountz.</shadedPattern></relocation>
              <relocation><pattern>org.HdrHistogram.</pattern><shadedPattern>io.elanus.shaded.org.HdrHistogram.</shadedPattern></relocation>
              <relocation><pattern>org.LatencyUtils.</pattern><shadedPattern>io.elanus.shaded.org.LatencyUtils.</shadedPattern></relocation>
              <relocation><pattern>org.apache.commons.</pattern><shadedPattern>io.elanus.shaded.org.apache.commons.</shadedPattern></relocation>
              <relocation><pattern>org.apache.lucene.</pattern><shadedPattern>io.elanus.shaded.org.apache.lucene.</shadedPattern></relocation>
              <relocation><pattern>org.bouncycastle.</pattern><shadedPattern>io.elanus.shaded.org.bouncycastle.</shadedPattern></relocation>
              <relocation><pattern>org.brotli.</pattern><shadedPattern>io.elanus.shaded.org.brotli.</shadedPattern></relocation>
              <relocation><pattern>org.locationtech.</pattern><shadedPattern>io.elanus.shaded.org.locationtech.</shadedPattern></relocation>
              <relocation><pattern>org.snakeyaml.</pattern><shadedPattern>io.elanus.shaded.org.snakeyaml.</shadedPattern></relocation>
              <relocation><pattern>org.tartarus.</pattern><shadedPattern>io.elanus.shaded.org.tartarus.</shadedPattern></relocation>
              <relocation><pattern>tools.jackson.</pattern><shadedPattern>io.elanus.shaded.tools.jackson.</shadedPattern></relocation>
            </relocations>
            <transformers>
              <transformer implementation="org.apache.maven.plugins.shade.resource.ManifestResourceTransformer"/>
              <transformer implementation="org.apache.maven.plugins.shade.resource.ServicesResourceTransformer"/>
              <transformer implementation="org.apache.maven.plugins.shade.resource.AppendingTransformer"><resource>META-INF/LICENSE</resource></transformer>
              <transformer implementation="org.apache.maven.plugins.shade.resource.AppendingTransformer"><resource>META-INF/LICENSE.txt</resource></transformer>
              <transformer implementation="org.apache.maven.plugins.shade.resource.AppendingTransformer"><resource>META-INF/NOTICE</resource></transformer>
              <transformer implementation="org.apache.maven.plugins.shade.resource.AppendingTransformer"><resource>META-INF/NOTICE.txt</resource></transformer>
            </transformers>
            <filters>
              <filter>
                <artifact>*:*</artifact>
                <excludes>
                  <!-- These describe the original jars. -->
                  <exclude>module-info.class</exclude>
                  <exclude>META-INF/*.RSA</exclude>
                  <exclude>META-INF/*.SF</exclude>
                  <exclude>META-INF/*.kotlin_module</exclude>
                  <exclude>META-INF/*.properties</exclude>
                  <exclude>META-INF/INDEX.LIST</exclude>
                  <exclude>META-INF/MANIFEST.MF</exclude>
                  <exclude>META-INF/jpms.args</exclude>
                  <exclude>META-INF/native-image/**</exclude>
                  <exclude>META-INF/proguard/**</exclude>
                  <exclude>META-INF/versions/**</exclude>
                  <exclude>**/*.proto</exclude>
                  <!-- These would register providers with the application's JVM and tools. -->
                  <exclude>META-INF/services/java.*</exclude>
                  <exclude>META-INF/services/reactor.*</exclude>
                </excludes>
              </filter>
            </filters>
          </configuration>
        </plugin>
      </plugins>
    </pluginManagement>
  </build>
</project>
