<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>org.haarbiter</groupId><artifactId>ha-arbiter</artifactId><version>1.0.0-rc.2</version></parent>
  <artifactId>ha-client</artifactId>
  <name>HA Arbiter: JDBC client</name>
  <description>Socket factories and a DataSource that connect JDBC applications to the primary of an HA Arbiter group.</description>

  <properties>
    <!-- It runs inside applications, whose Java version the operator of the databases does not choose. -->
    <maven.compiler.release>11</maven.compiler.release>
    <test.forks>1</test.forks>
  </properties>

  <!-- An application needs none of these, apart from the driver that it already has. -->
  <dependencies>
    <dependency><groupId>org.jspecify</groupId><artifactId>jspecify</artifactId><scope>provided</scope></dependency>
    <dependency><groupId>com.mysql</groupId><artifactId>mysql-connector-j</artifactId><scope>provided</scope></dependency>
    <dependency><groupId>org.mariadb.jdbc</groupId><artifactId>mariadb-java-client</artifactId><scope>provided</scope></dependency>
  </dependencies>

  <build>
    <resources>
      <resource><directory>..</directory><includes><include>LICENSE</include></includes><targetPath>META-INF</targetPath></resource>
    </resources>
  </build>

  <profiles>
    <profile>
      <!-- The files for Maven Central; docs/contributing/releasing.md. -->
      <id>packages</id>
      <build>
        <plugins>
          <plugin>
            <!-- A POM without the parent, which is not published, and without the parent's repository, which is a directory of the checkout. -->
            <groupId>org.codehaus.mojo</groupId><artifactId>flatten-maven-plugin</artifactId><version>1.10.2</version>
            <executions>
              <execution>
                <id>pom</id><phase>package</phase><goals><goal>flatten</goal></goals>
                <configuration>
                  <flattenMode>ossrh</flattenMode>
                  <pomElements><repositories>remove</repositories></pomElements>
                  <outputDirectory>${project.build.directory}</outputDirectory>
                  <flattenedPomFilename>${project.build.finalName}.pom</flattenedPomFilename>
                  <updatePomFile>false</updatePomFile>
                </configuration>
              </execution>
            </executions>
          </plugin>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId><artifactId>maven-source-plugin</artifactId><version>3.5.0</version>
            <executions><execution><id>sources</id><goals><goal>jar-no-fork</goal></goals></execution></executions>
          </plugin>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId><artifactId>maven-javadoc-plugin</artifactId><version>3.12.0</version>
            <executions>
              <execution>
                <id>javadoc</id><goals><goal>jar</goal></goals>
                <configuration>
                  <doclint>all,-missing</doclint>
                  <locale>en</locale>
                  <notimestamp>true</notimestamp>
                  <bottom>Licensed under the Apache License, Version 2.0.</bottom>
                </configuration>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
