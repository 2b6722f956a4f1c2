<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>org.haarbiter</groupId><artifactId>ha-arbiter</artifactId><version>1.0.0-rc.2</version></parent>
  <artifactId>dns-adapter</artifactId>
  <packaging>pom</packaging>
  <name>HA Arbiter: DNS</name>

  <modules>
    <module>providers</module>
    <module>server</module>
  </modules>
</project>
