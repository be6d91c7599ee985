version: 2
updates:
  - package-ecosystem: maven
    directories: [/, /bom, /examples/*, /test/clients/java, /test/outside/application]
    schedule:
      interval: weekly
    groups:
      minor-and-patch:
        update-types: [minor, patch]
    ignore:
      # Stored terms depend on these; see docs/internals/decisions/0010.
      - dependency-name: com.ibm.icu:icu4j
      - dependency-name: org.apache.lucene:*
      # Later versions send telemetry; see docs/internals/decisions/0013.
      - dependency-name: com.microsoft.onnxruntime:onnxruntime
  - package-ecosystem: npm
    directory: /test/clients/node
    schedule:
      interval: monthly
  - package-ecosystem: pip
    directories: [/test/harness, /test/requirements]
    schedule:
      interval: monthly
    groups:
      python:
        patterns: ["*"]
    ignore:
      # The documentation names the tested clients and the source of the migration test, so these are updated by hand.
      - dependency-name: pymilvus
      - dependency-name: milvus-cli
      - dependency-name: milvus
      - dependency-name: langchain-community
      - dependency-name: langchain-milvus
      - dependency-name: llama-index-vector-stores-milvus
      - dependency-name: milvus-haystack
  - package-ecosystem: docker
    directory: /deploy
    schedule:
      interval: weekly
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
