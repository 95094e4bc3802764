<!-- The Java libraries that `make test-published` downloads. With NEWEST=1 it sets each version to RELEASE. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>arion</groupId>
  <artifactId>published-clients</artifactId>
  <version>0</version>
  <properties>
    <aerospike.version>9.2.0</aerospike.version>
    <spring-data.version>5.1.1</spring-data.version>
    <oxia.version>0.9.5</oxia.version>
  </properties>
  <dependencies>
    <dependency>
      <groupId>com.aerospike</groupId>
      <artifactId>aerospike-client-jdk8</artifactId>
      <version>${aerospike.version}</version>
    </dependency>
    <dependency>
      <groupId>com.aerospike</groupId>
      <artifactId>spring-data-aerospike</artifactId>
      <version>${spring-data.version}</version>
    </dependency>
    <dependency>
      <groupId>io.github.oxia-db</groupId>
      <artifactId>oxia-client</artifactId>
      <version>${oxia.version}</version>
      <!-- The clients share one class path, on which all of Netty's modules must have the same version. -->
      <exclusions>
        <exclusion>
          <groupId>io.netty</groupId>
          <artifactId>*</artifactId>
        </exclusion>
      </exclusions>
    </dependency>
  </dependencies>
</project>
