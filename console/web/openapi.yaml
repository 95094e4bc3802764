openapi: 3.1.0
info:
  title: Arion console
  version: "1"
  description: >-
    What the pages of the console ask. Every meta and replica server answers, for the whole
    cluster. Numbers that are not known are null. A refused call answers with another status
    than 200, and {"error": why}.
servers:
  - url: /api/v1
security: [{}, {basic: []}, {bearer: []}]
components:
  securitySchemes:
    basic: {type: http, scheme: basic, description: "user and password, where the cluster asks who one is"}
    bearer: {type: http, scheme: bearer, description: a token of arion user token}
paths:
  /login:
    post:
      summary: Gives a browser a cookie, by which the next calls are made in the name of a user.
      requestBody:
        content:
          application/json:
            schema: {type: object, properties: {user: {type: string}, password: {type: string}, token: {type: string}}}
      responses:
        "200": {description: The cookie is set.}
        "401": {description: "Wrong user, password or token."}
  /logout:
    post:
      summary: Ends what login began.
      responses:
        "200": {description: The cookie is gone.}
  /cluster:
    get:
      summary: How the cluster is, with findings, nodes, tables and drains.
      responses:
        "200":
          description: A look that is two seconds old at most.
          content:
            application/json:
              schema:
                type: object
                properties:
                  at: {type: string, format: date-time}
                  state: {enum: [well, warning, critical, limited], description: "limited: the caller has rights on single tables, and gets only those"}
                  summary: {type: string, description: one sentence}
                  findings:
                    type: array
                    items:
                      type: object
                      properties:
                        severity: {enum: [critical, warning, note]}
                        subject: {type: string, description: "such as: node 10.0.0.1:34801"}
                        what: {type: string}
                        evidence: {type: string}
                        next: {type: array, items: {type: object, properties: {text: {type: string}, command: {type: boolean, description: run takes it as a line}}}}
                  metas:
                    type: array
                    items:
                      type: object
                      properties:
                        address: {type: string}
                        error: {type: string, description: "empty if it answers"}
                  known: {type: boolean, description: the meta servers told of nodes and tables}
                  nodes:
                    type: array
                    items:
                      type: object
                      properties:
                        address: {type: string}
                        state: {type: string, description: "alive, silent or dead"}
                        error: {type: string}
                        version: {type: string}
                        reads_per_sec: {type: [number, "null"]}
                        writes_per_sec: {type: [number, "null"]}
                        scans_per_sec: {type: [number, "null"]}
                        read_p99_ms: {type: [number, "null"], description: "upper bound of its bucket"}
                        write_p99_ms: {type: [number, "null"]}
                        failed_per_sec: {type: [number, "null"]}
                        cpus: {type: [number, "null"], description: "processors in use"}
                        memory_bytes: {type: [number, "null"]}
                        free_bytes: {type: integer}
                        capacity_bytes: {type: integer}
                        leaders: {type: integer}
                        replicas: {type: integer}
                  tables:
                    type: array
                    items:
                      type: object
                      properties:
                        id: {type: integer}
                        name: {type: string}
                        model: {type: string, description: "records, ordered or bins"}
                        partitions: {type: integer}
                        shards: {type: integer}
                        whole: {type: integer, description: "shards with all replicas"}
                        writable: {type: integer, description: "shards with a leader and a majority"}
                        replicas: {type: integer}
                        bytes: {type: integer, description: "of one replica"}
                        reads_per_sec: {type: [number, "null"]}
                        writes_per_sec: {type: [number, "null"]}
                        scans_per_sec: {type: [number, "null"]}
                        read_p99_ms: {type: [number, "null"], description: "upper bound of its bucket"}
                        write_p99_ms: {type: [number, "null"]}
                        delayed_per_sec: {type: [number, "null"], description: "by throttling"}
                        rejected_per_sec: {type: [number, "null"], description: "by throttling"}
                  drains:
                    type: array
                    items:
                      type: object
                      properties:
                        name: {type: string}
                        state: {type: string}
                        percent: {type: [number, "null"]}
                        left: {type: string}
                  user: {type: string, description: "who has logged in; empty where nobody is asked to"}
                  may_change: {type: string, description: "empty, or why the caller may only look"}
  /heat:
    get:
      summary: Requests by time and place, of the last day at most.
      parameters:
        - {name: minutes, in: query, required: true, schema: {type: integer, minimum: 1, maximum: 1440}}
        - {name: table, in: query, schema: {type: string}, description: "without it each table has one row, with it one table has a row for each 32nd of its slots"}
      responses:
        "200":
          description: Tables that were asked nothing are missing.
          content:
            application/json:
              schema:
                type: object
                properties:
                  now: {type: integer, description: second since 1970 up to which the last column is counted}
                  maps:
                    type: array
                    items:
                      type: object
                      properties:
                        table: {type: string}
                        first: {type: integer, description: minute since 1970 at which the first column begins}
                        step: {type: integer, description: minutes of a column}
                        reads: {type: array, items: {type: array, items: {type: number}}, description: "requests by row, then by column"}
                        writes: {type: array, items: {type: array, items: {type: number}}}
  /changes:
    get:
      summary: The changes of a table after a cursor, collected for a second.
      parameters:
        - {name: table, in: query, required: true, schema: {type: string}}
        - {name: cursor, in: query, schema: {type: string}, description: "of the last answer; without it, from now on"}
      responses:
        "200":
          description: Those of one key are in their order.
          content:
            application/json:
              schema:
                type: object
                properties:
                  cursor: {type: string}
                  more: {type: boolean, description: a limit has ended the call}
                  changes:
                    type: array
                    items:
                      type: object
                      properties:
                        change: {type: object, description: "as in docs/changes.md"}
                        bins: {type: object, description: "of a record of bins, decoded"}
                        key: {description: "of a record of bins, decoded"}
        "403": {description: "The caller may not read the table, or the cluster hides contents."}
        "409": {description: The table keeps no changes.}
        "410": {description: The changes after the cursor are no longer kept.}
  /settings:
    get:
      summary: What can be set for a table.
      responses:
        "200": {description: "Name, form, default and meaning of each."}
  /run:
    post:
      summary: Run a command of the shell.
      description: >-
        A command that changes the cluster is only planned at first: the answer has plan. It is
        carried out when the same request comes with confirm. Events, slow requests, hot keys, jobs and
        records are all had this way; docs/reference/commands.md lists the commands.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                line: {type: string, description: the command as it is typed}
                words: {type: array, items: {type: string}, description: "or its words, parted already; hex:00ff and b64:… stand for bytes"}
                table: {type: string, description: the table in use}
                text: {type: boolean, description: answer as the shell does to people}
                width: {type: integer, description: columns for text}
                confirm: {type: string, description: "the word that the plan asks for, perhaps empty"}
            example: {line: get user1 name, table: temp}
      responses:
        "200":
          description: The command ran, or is planned.
          content:
            application/json:
              schema:
                type: object
                properties:
                  exit: {type: integer, description: the exit status of the shell}
                  table: {type: string, description: the table in use now}
                  result: {type: object, description: "what the shell prints with -o json, see docs/shell.md"}
                  text: {type: string}
                  plan:
                    type: object
                    properties: {would: {type: string}, radius: {type: string}, confirm: {type: string, description: what to repeat}}
  /complete:
    post:
      summary: What the last word of a line may become.
      requestBody:
        content:
          application/json:
            schema: {type: object, properties: {line: {type: string}, table: {type: string}}}
      responses:
        "200": {description: "The last word, and the words that fit."}
