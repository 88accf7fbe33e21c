<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>highwater</groupId>
  <artifactId>highwater-junit</artifactId>
  <version>0.6.0</version>
  <description>Tests Kafka applications under faults: the highwater binary, and a JUnit 5 extension</description>
  <licenses><license><name>Apache-2.0</name></license></licenses>

  <properties>
    <!-- The directory with the binary to pack. -->
    <highwater.directory>${project.basedir}/../target/release</highwater.directory>
    <maven.compiler.release>17</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
  </properties>

  <dependencies>
    <dependency>
      <groupId>org.junit.jupiter</groupId><artifactId>junit-jupiter-api</artifactId><version>5.9.3</version><scope>provided</scope>
    </dependency>
    <dependency>
      <groupId>org.springframework</groupId><artifactId>spring-context</artifactId><version>6.2.11</version><scope>provided</scope>
    </dependency>
    <dependency>
      <groupId>org.springframework</groupId><artifactId>spring-test</artifactId><version>6.2.11</version><scope>provided</scope>
    </dependency>
  </dependencies>

  <build>
    <resources>
      <resource><directory>src/main/resources</directory></resource>
      <resource>
        <directory>${highwater.directory}</directory>
        <includes><include>highwater</include></includes>
        <targetPath>highwater/junit/${os.name}-${os.arch}</targetPath>
      </resource>
      <resource>
        <directory>..</directory>
        <includes><include>LICENSE</include></includes>
        <targetPath>META-INF</targetPath>
      </resource>
    </resources>
    <plugins>
      <plugin><artifactId>maven-compiler-plugin</artifactId><version>3.13.0</version></plugin>
      <plugin><artifactId>maven-jar-plugin</artifactId><version>3.4.2</version></plugin>
      <plugin><artifactId>maven-surefire-plugin</artifactId><version>3.5.2</version></plugin>
      <plugin>
        <artifactId>maven-resources-plugin</artifactId>
        <version>3.3.1</version>
        <configuration><overwrite>true</overwrite></configuration>
      </plugin>
      <plugin>
        <artifactId>maven-enforcer-plugin</artifactId>
        <version>3.5.0</version>
        <executions><execution><goals><goal>enforce</goal></goals></execution></executions>
        <configuration>
          <rules>
            <!-- requireFilesExist rejects a path with ".." in it. -->
            <requireFilesSize>
              <maxsize>2000000000</maxsize>
              <files><file>${highwater.directory}/highwater</file></files>
              <message>Run `cargo build --release --bin highwater` first, or set highwater.directory.</message>
            </requireFilesSize>
          </rules>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
