<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>org.haarbiter</groupId><artifactId>ha-arbiter</artifactId><version>1.0.0-rc.2</version></parent>
  <artifactId>integration-tests</artifactId>
  <packaging>pom</packaging>
  <name>HA Arbiter: integration tests</name>

  <modules>
    <module>testkit</module>
    <module>simulator</module>
    <module>benchmarks</module>
    <module>system-tests</module>
  </modules>

  <dependencyManagement>
    <dependencies>
      <dependency><groupId>com.zaxxer</groupId><artifactId>HikariCP</artifactId><version>7.1.0</version></dependency>
    </dependencies>
  </dependencyManagement>
</project>
