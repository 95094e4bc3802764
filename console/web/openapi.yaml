openapi: 3.1.0
info:
  title: Arion
  version: "1"
  description: >-
    The paths below /tables are the records of hash-key/sort-key tables, which every replica
    server serves; see docs/reference/http.md. The other paths are the calls of the console, which every meta
    and replica server answers for the whole cluster; numbers that are not known are null there.
    A refused call has a status of 400 or above, and the body {"error": why}.
servers:
  - url: /api/v1
security: [{}, {basic: []}, {bearer: []}]
components:
  securitySchemes:
    basic: {type: http, scheme: basic, description: "user and password, where the cluster asks who one is"}
    bearer: {type: http, scheme: bearer, description: a token of arion user token}
  parameters:
    table: &table {name: table, in: path, required: true, schema: {type: string}}
    idempotencyKey: &idempotencyKey {name: Idempotency-Key, in: header, schema: {type: string, minLength: 1, maxLength: 128}, description: "For ten minutes, the same request with this key is applied once, and gets the first answer."}
    tableID: &tableID {name: table_id, in: query, schema: {type: integer, minimum: 1}, description: Fail with table_replaced if the name stands for a table with another id.}
    writeID: &writeID {name: write_id, in: query, schema: {type: string}, description: "SENDER.SEQUENCE.TIME_MS.SECONDS, which client libraries send in place of an Idempotency-Key."}
    retry: &retry {name: retry, in: query, schema: {type: boolean}, description: Has no effect. Servers of 0.12 need it to recognise a repeated write_id.}
    documents: &documents {name: documents, in: query, schema: {type: boolean}, description: Return values that are JSON in the member document.}
    decimal: &decimal {name: decimal, in: query, schema: {type: boolean}, description: Counters are always decimal. Only true is accepted.}
    maxAge: &maxAge {name: max_age_ms, in: query, schema: {type: integer, minimum: 0}, description: "The nearest replica answers if it has all writes that are older than this."}
    hashKeyInPath: &hashKeyInPath {name: hash_key, in: path, required: true, schema: {type: string}, description: 'Percent-encoded bytes, other than "", "." and "..".'}
    sortKeyInPath: &sortKeyInPath {name: sort_key, in: path, required: true, schema: {type: string}, description: 'Percent-encoded bytes, other than "", "." and "..".'}
    hashKey: &hashKey {name: hash_key, in: query, required: true, allowEmptyValue: true, schema: {type: string}, description: "Any bytes, percent-encoded."}
    sortKey: &sortKey {name: sort_key, in: query, required: true, allowEmptyValue: true, schema: {type: string}, description: "Any bytes, percent-encoded."}
    onlyHashKey: &onlyHashKey {name: hash_key, in: query, allowEmptyValue: true, schema: {type: string}, description: "Only the records of this hash key. Without it, the whole table."}
    hashKeyPrefix: &hashKeyPrefix {name: hash_key_prefix, in: query, schema: {type: string}, description: "For a whole table. Give at most one of prefix, suffix and contains."}
    hashKeySuffix: &hashKeySuffix {name: hash_key_suffix, in: query, schema: {type: string}}
    hashKeyContains: &hashKeyContains {name: hash_key_contains, in: query, schema: {type: string}}
    sortKeyFrom: &sortKeyFrom {name: sort_key_from, in: query, schema: {type: string}, description: "The lowest sort key, included."}
    sortKeyBelow: &sortKeyBelow {name: sort_key_below, in: query, schema: {type: string}, description: "The sort key at which the range ends, excluded."}
    sortKeyPrefix: &sortKeyPrefix {name: sort_key_prefix, in: query, schema: {type: string}, description: "Give at most one of prefix, suffix and contains."}
    sortKeySuffix: &sortKeySuffix {name: sort_key_suffix, in: query, schema: {type: string}}
    sortKeyContains: &sortKeyContains {name: sort_key_contains, in: query, schema: {type: string}}
    limit: &limit {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 10000, default: 100}, description: The most records of the page.}
    maxBytes: &maxBytes {name: max_bytes, in: query, schema: {type: integer, minimum: 1, maximum: 16777216}, description: The bytes of keys and values after which the page ends.}
    part: &part {name: part, in: query, schema: {type: integer, minimum: 0}, description: "The share of the table to read, counted from 0."}
    parts: &parts {name: parts, in: query, schema: {type: integer, minimum: 1, maximum: 65536}, description: The number of shares.}
    cursor: &cursor {name: cursor, in: query, schema: {type: string}, description: "From the previous page, with the same filters and direction."}
    reverse: &reverse {name: reverse, in: query, schema: {type: boolean}, description: Highest sort key first. Needs a hash key.}
    keysOnly: &keysOnly {name: keys_only, in: query, schema: {type: boolean}, description: Leave out the values.}
    base64: &base64 {name: base64, in: query, schema: {type: boolean}, description: Use the members ending in _base64 for text too.}
    ttl: &ttl {name: ttl, in: query, schema: {$ref: "#/components/schemas/TTL"}, description: Seconds until the record expires.}
    createTTL: &createTTL {name: create_ttl, in: query, schema: {$ref: "#/components/schemas/TTL"}, description: "Like ttl, but an existing record keeps its expiry."}
    newTTL: &newTTL {name: ttl, in: query, required: true, schema: {type: string, pattern: "^([1-9][0-9]*|none|never)$"}, description: "Seconds until the record expires. With none it gets the table's default, which is usually no TTL. With never it does not expire."}
    by: &by {name: by, in: query, schema: {type: integer, format: int64, default: 1}}
    ifMatch: &ifMatch {name: If-Match, in: header, schema: {type: string}, description: "The ETag that the record must have, or * if it must exist."}
    ifNoneMatch: &ifNoneMatch {name: If-None-Match, in: header, schema: {type: string}, description: "For a write, * if the record must not exist. For a get, the ETags that the client has."}
    keyCheck: &keyCheck {name: Arion-Key-Check, in: header, schema: {type: string, pattern: "^[0-9a-fA-F]{8}([.][0-9a-fA-F]{8})?$"}, description: "The CRC-32 of the URL's hash key and, after a dot, of its sort key. The request is refused if a proxy has changed the keys."}
  headers:
    ETag: &etag {schema: {type: string}, description: "The record's version, in quotes."}
  responses:
    error: &error
      description: >-
        This request wrote nothing, unless the status is 500 or 504. If a proxy has repeated a write that has no
        Idempotency-Key, an earlier attempt may have succeeded.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Failure"}
    consoleError: &consoleError
      description: The call has failed.
      content: &consoleFailure
        application/json:
          schema: {$ref: "#/components/schemas/ConsoleFailure"}
    value: &value
      description: The value.
      headers:
        ETag: *etag
        Arion-TTL: {schema: {type: integer}, description: "Whole seconds until the record expires; absent if it does not."}
      content: {application/octet-stream: {schema: {type: string, format: binary}}}
    written: &written
      description: A majority of the replicas has the write on disk.
      headers: {ETag: *etag}
    sum: &sum
      description: The sum, which is now the value.
      content: {application/json: {schema: {type: integer, format: int64}}}
    page: &page
      description: A page of records. It may be short or empty before the end.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Page"}
    results: &results
      description: A result for each operation, in their order. The status is 207 if any has failed.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/BatchResults"}
  requestBodies:
    value: &newValue
      description: The value. It is stored as it is, whatever its Content-Type.
      content: {application/octet-stream: {schema: {type: string, format: binary}}}
  schemas:
    Base64: {type: string, contentEncoding: base64}
    Version: {type: string, description: A decimal number of 64 bits.}
    TTL:
      description: Seconds until a record expires, or never, which also overrides the table's default TTL.
      oneOf: [{type: integer, minimum: 1, maximum: 1576800000}, {type: string, enum: [never]}]
    SecondsLeft: {type: integer, description: "Whole seconds until the record expires; absent if it does not."}
    Document: {description: A value as JSON.}
    ErrorCode:
      enum: [invalid, unauthenticated, forbidden, denied_by_table, no_resource, no_table, no_record, no_group, no_index, index_not_ready, not_updated, fenced, changes_lost, wrong_method, not_a_number,
        precondition_failed, too_large, unsupported_encoding, wrong_server, other_cluster, throttled, internal, unavailable, outcome_unknown, no_space,
        cancelled, not_supported, key_reused, results_lost, table_replaced, untimely, exists]
    Failure:
      type: object
      required: [code, error]
      properties:
        code: {$ref: "#/components/schemas/ErrorCode"}
        error: {type: string, description: "The cause, for people."}
        at: {type: string, description: "For a transaction, the JSON pointer of the condition or operation at which it has ended."}
        id: {type: string, description: "For a transaction with the status 504, the id by which to repeat it or to ask for its outcome."}
    ConsoleFailure: {type: object, required: [error], properties: {error: {type: string, description: "The cause, for people."}}}
    StoredRecord:
      type: object
      description: Each key and value is present either as UTF-8 text or in base64.
      properties:
        hash_key: {type: string}
        hash_key_base64: {$ref: "#/components/schemas/Base64"}
        sort_key: {type: string}
        sort_key_base64: {$ref: "#/components/schemas/Base64"}
        value: {type: string}
        value_base64: {$ref: "#/components/schemas/Base64"}
        version: {$ref: "#/components/schemas/Version"}
        document: {$ref: "#/components/schemas/Document"}
        ttl: {$ref: "#/components/schemas/SecondsLeft"}
    Page:
      type: object
      required: [records]
      properties:
        cursor: {type: string, description: Absent on the last page.}
        index: {type: string, description: "For a query, the index that was used, if any."}
        examined: {type: integer, description: "For a query, the records or index entries that were tested."}
        records:
          type: array
          items: {$ref: "#/components/schemas/StoredRecord"}
    Result:
      type: object
      required: [status]
      properties:
        status: {type: integer, description: The one that a request of its own would have had.}
        code: {$ref: "#/components/schemas/ErrorCode"}
        error: {type: string}
        value: {type: string, description: "Of a get, or the sum of an increment."}
        value_base64: {$ref: "#/components/schemas/Base64"}
        version: {$ref: "#/components/schemas/Version"}
        document: {$ref: "#/components/schemas/Document"}
        ttl: {$ref: "#/components/schemas/SecondsLeft"}
    BatchResults:
      type: object
      required: [failed, results]
      properties:
        failed: {type: integer, description: A get that finds no record does not count.}
        results:
          type: array
          items: {$ref: "#/components/schemas/Result"}
    Operation:
      type: object
      required: [op]
      additionalProperties: false
      description: Both keys are required, each either as text or in base64.
      properties:
        op: {enum: [get, put, delete, increment, update]}
        hash_key: {type: string}
        hash_key_base64: {$ref: "#/components/schemas/Base64"}
        sort_key: {type: string}
        sort_key_base64: {$ref: "#/components/schemas/Base64"}
        value: {type: string, description: Of a put.}
        value_base64: {$ref: "#/components/schemas/Base64"}
        ttl: {$ref: "#/components/schemas/TTL", description: For a put or an increment.}
        create_ttl: {$ref: "#/components/schemas/TTL", description: "For a put, an increment or an update that creates the record."}
        document: {$ref: "#/components/schemas/Document"}
        by: {type: integer, format: int64, description: What an increment adds; 1 if it is left out.}
        decimal: {type: boolean, description: Counters are always decimal. Only true is accepted.}
        create: {type: boolean, description: An update lets a missing record start as an empty object.}
        return: {type: boolean, description: An update returns the updated value.}
        set: {type: string, description: The actions of an update.}
        args: {type: array, items: {}, description: The parameters of set.}
        if: {type: string, description: A filter that the record must pass.}
        if_args: {type: array, items: {}, description: The parameters of if.}
        if_version: {type: string, description: 'For a put, an update or a delete: the version that the record must have, or "0" if it must not exist.'}
    Operations:
      type: array
      minItems: 1
      maxItems: 1000
      items: {$ref: "#/components/schemas/Operation"}
    Batch:
      type: object
      required: [operations]
      additionalProperties: false
      properties:
        atomic: {type: boolean, description: "All or nothing. The operations must have one hash key, and cannot be increments."}
        operations: {$ref: "#/components/schemas/Operations"}
    Condition:
      type: object
      additionalProperties: false
      description: Both keys are required, each either as text or in base64, and at least one test. All tests must pass.
      properties:
        hash_key: {type: string, minLength: 1}
        hash_key_base64: {$ref: "#/components/schemas/Base64"}
        sort_key: {type: string}
        sort_key_base64: {$ref: "#/components/schemas/Base64"}
        exists: {type: boolean}
        version: {type: string, description: 'The version that the record must have, or "0" if it must not exist.'}
        value: {type: string, description: The record must exist and have this value.}
        value_base64: {$ref: "#/components/schemas/Base64"}
        at_least: {type: integer, format: int64, description: The record must exist and hold an integer of this size or more.}
        where: {type: string, description: A filter that the record must pass.}
        args: {type: array, items: {}, description: The parameters of where.}
        at_most: {type: integer, format: int64, description: The record must exist and hold an integer of this size or less.}
    Transaction:
      type: object
      required: [operations]
      additionalProperties: false
      properties:
        id: {type: string, minLength: 1, maxLength: 128, description: "For ten minutes, all requests of one user to this table with this id share one outcome."}
        conditions:
          type: array
          minItems: 1
          maxItems: 1000
          items: {$ref: "#/components/schemas/Condition"}
        operations: {$ref: "#/components/schemas/Operations"}
    Committed:
      type: object
      properties:
        results: {type: array, items: {$ref: "#/components/schemas/Result"}}
        repeated: {type: boolean, description: "An earlier request with this id did the work. The results are absent if they exceeded 16 KiB."}
        transaction: {type: string, description: The member of this name that its changes have in the feed.}
    FeedStart:
      description: A named position in the change feed, or a past time within its retention.
      anyOf: [{type: string, enum: [now, oldest, copy]}, {type: string, format: date-time}]
    FeedProgress:
      type: object
      properties:
        cursor: {type: string, description: From the last answer whose changes are all handled.}
        failure: {type: string, description: "Why a worker cannot go on, for operators."}
    Wipe:
      type: object
      properties:
        all: {type: boolean}
        sort_key: {type: string}
        sort_key_base64: {$ref: "#/components/schemas/Base64"}
        prefix: {type: string}
        prefix_base64: {$ref: "#/components/schemas/Base64"}
        spare: {type: string}
        spare_base64: {$ref: "#/components/schemas/Base64"}
        before: {type: string, format: date-time}
    Change:
      type: object
      properties:
        id: {type: string, description: The same in each delivery.}
        change: {type: string, enum: [put, delete, expire, wipe]}
        hash_key: {type: string}
        hash_key_base64: {$ref: "#/components/schemas/Base64"}
        sort_key: {type: string}
        sort_key_base64: {$ref: "#/components/schemas/Base64"}
        value: {type: string}
        value_base64: {$ref: "#/components/schemas/Base64"}
        old_value: {type: string}
        old_value_base64: {$ref: "#/components/schemas/Base64"}
        document: {$ref: "#/components/schemas/Document"}
        old_document: {$ref: "#/components/schemas/Document"}
        departed: {type: boolean, description: The record has stopped passing the filter.}
        existed: {type: boolean}
        version: {$ref: "#/components/schemas/Version"}
        place: {type: integer}
        ends: {type: boolean}
        written: {type: string, format: date-time}
        expires: {type: string, format: date-time}
        transaction: {type: string}
        slot: {type: integer}
        slots: {type: object, properties: {from: {type: integer}, to: {type: integer}}}
        wipe: {$ref: "#/components/schemas/Wipe"}
        wipe_id: {type: string, description: The same for all parts of a wipe. Each part has an id of its own.}
    Changes:
      type: object
      required: [changes, cursor]
      properties:
        cursor: {type: string}
        until: {type: string, format: date-time, description: "Without a group: all changes before this time have been delivered."}
        fenced: {type: boolean, description: "The worker had lost its share, so the changes of its last answer may come again."}
        changes:
          type: array
          items: {$ref: "#/components/schemas/Change"}
    Finding:
      type: object
      properties:
        severity: {enum: [critical, warning, note]}
        code: {type: string, description: identifies the kind of finding in every release}
        subject: {type: string, description: "such as: node 10.0.0.1:34801"}
        what: {type: string}
        evidence: {type: string}
        next: {type: array, items: {type: object, properties: {text: {type: string}, command: {type: boolean, description: run takes it as a line},
          terminal: {type: boolean, description: it is a command that needs a terminal}}}}
    NodeStatus:
      type: object
      properties:
        address: {type: string}
        name: {type: string, description: "the address that it advertises, which may have a host name"}
        state: {type: string, description: "alive, silent or dead"}
        error: {type: string}
        version: {type: string}
        zone: {type: string}
        started: {type: integer, description: "Unix second at which its process began; 0 if it is not known"}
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
        disks:
          type: array
          items:
            type: object
            properties:
              tag: {type: string}
              directory: {type: string}
              state: {type: string, description: "ok, full, failed or removing."}
              trouble: {type: string}
              capacity_bytes: {type: integer}
              free_bytes: {type: integer}
        leaders: {type: integer}
        replicas: {type: integer}
        catching_up: {type: integer, description: "voting replicas that are behind their leaders"}
        slowed_replicas: {type: integer, description: "replicas whose writes are slowed or stopped until compactions catch up"}
    TableStatus:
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
        key_order: {type: string, description: "of an ordered table: hierarchical or natural"}
        troubles:
          type: array
          description: The shards that lack a leader or a replica, and what their repair waits for.
          items: {type: object, properties: {shard: {type: integer}, text: {type: string}, catching_up: {type: boolean}}}
        rights: {type: string, description: "the user's rights on at least a part of it, separated by commas"}
        bytes: {type: integer, description: "of the largest replica of each shard"}
        estimated_records: {type: integer}
        protection:
          type: object
          description: What would be left of the table if the cluster were lost now, as the meta leader computes it.
          properties:
            table_id: {type: integer}
            state: {type: string, enum: [protected, unprotected, unknown]}
            at_risk_seconds: {type: [integer, "null"], description: "the age of the best copy; null unless protected"}
            loss: {type: string, description: "what would be lost, in words"}
            unknown: {type: string, description: "why there may be a better copy than is known"}
            copies:
              type: array
              description: Those that count come first, the newest first.
              items:
                type: object
                properties:
                  kind: {type: string, enum: [backup, archive, duplication]}
                  to: {type: string, description: "the location, or the meta servers of the receiving cluster"}
                  name: {type: string, description: "the id of the backup, or the name of the receiving table"}
                  age_seconds: {type: [integer, "null"]}
                  at_most: {type: boolean, description: "the age rests on an earlier examination"}
                  gap: {type: string, description: "why the archive ends"}
                  lacks: {type: string, description: "why the copy cannot replace the table"}
                  unknown: {type: string, description: "why it is not known whether it can"}
                  text: {type: string}
        backup:
          type: object
          description: The most recent state that a backup plan could restore; absent if there is none.
          properties:
            plan: {type: string}
            archived: {type: boolean, description: the archive of changes continues the backup}
            age_seconds: {type: number}
        backup_unknown: {type: boolean, description: "no backup was found, but a location could not be examined"}
        reads_per_sec: {type: [number, "null"]}
        writes_per_sec: {type: [number, "null"]}
        scans_per_sec: {type: [number, "null"]}
        read_p99_ms: {type: [number, "null"], description: "upper bound of its bucket"}
        write_p99_ms: {type: [number, "null"]}
        delayed_per_sec: {type: [number, "null"], description: "by throttling"}
        rejected_per_sec: {type: [number, "null"], description: "by throttling"}
        queue_p99_ms: {type: [number, "null"], description: "of the requests that had to wait for a worker or the log"}
        busy_per_sec: {type: object, additionalProperties: {type: number}, description: "requests rejected as busy, by cause: overload, deadline, throttle, quota or other"}
        overload_per_sec: {type: number, description: "requests rejected for lack of capacity, in the mean of ten seconds; 0 below one a second"}
        catching_up: {type: integer, description: "voting replicas that are behind their leaders"}
    Cluster:
      type: object
      properties:
        at: {type: string, format: date-time}
        state: {enum: [well, warning, critical, limited], description: "limited: the caller has rights on single tables, and gets only those"}
        summary: {type: string, description: one sentence}
        findings:
          type: array
          items: {$ref: "#/components/schemas/Finding"}
        metas:
          type: array
          items:
            type: object
            properties:
              address: {type: string}
              error: {type: string, description: "empty if it answers"}
              leads: {type: boolean}
        known: {type: boolean, description: the meta servers told of nodes and tables}
        nodes:
          type: array
          items: {$ref: "#/components/schemas/NodeStatus"}
        tables:
          type: array
          items: {$ref: "#/components/schemas/TableStatus"}
        zones:
          type: array
          items:
            type: object
            properties:
              name: {type: string}
              indispensable: {type: integer, description: "shards that would have no majority without the zone"}
              links:
                type: array
                items:
                  type: object
                  properties:
                    to: {type: string}
                    trip_ms: {type: number}
                    cut: {type: boolean}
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
        login: {type: string, description: "differs for each login, and grants nothing; absent without logins"}
        may_change: {type: string, description: "empty, or why the caller may only look"}
        rights: {type: string, description: "the user's rights on the cluster, such as list,control; absent without logins"}
        rights_anywhere: {type: string, description: "the user's rights on tables of some name"}
    History:
      type: object
      properties:
        first: {type: integer, description: Unix second at which the first column begins}
        last: {type: integer, description: "Unix second at which the last column begins, which is still filling"}
        step: {type: integer, description: seconds of a column}
        points:
          type: array
          items:
            type: object
            properties:
              time: {type: integer, description: Unix second at which the column begins}
              reads_per_sec: {type: number}
              writes_per_sec: {type: number}
              failed_per_sec: {type: number}
              read_p99_ms: {type: number, description: "the highest of any node and minute; 0 without requests"}
              write_p99_ms: {type: number}
              cpus: {type: number, description: processors in use on the busiest node}
              disk_percent: {type: number, description: disk space in use on the fullest node}
              missing: {type: array, items: {type: string}, description: nodes whose figures the column lacks}
    Heat:
      type: object
      properties:
        now: {type: integer, description: second since 1970 up to which the last column is counted}
        moved: {type: integer, description: "second before which counts were deleted with a replica, or 0"}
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
    ConsoleChanges:
      type: object
      properties:
        cursor: {type: string}
        more: {type: boolean, description: a limit has ended the call}
        changes:
          type: array
          items:
            type: object
            properties:
              change: {type: object, description: "as in docs/reference/changes.md; the changes of one transaction share the member transaction"}
              bins: {type: object, description: "of a record of bins, decoded"}
              key: {description: "of a record of bins, decoded"}
    Command:
      type: object
      properties:
        line: {type: string, description: the command as it is typed}
        words: {type: array, items: {type: string}, description: "or its words, parted already; hex:00ff and b64:… stand for bytes"}
        table: {type: string, description: the table in use}
        text: {type: boolean, description: answer as the shell does to people}
        width: {type: integer, description: columns for text}
        confirm: {type: string, description: "the word that the plan asks for, perhaps empty"}
        at: {type: integer, minimum: 0, description: "allows several commands in line, and is the index of the one to run"}
    CommandResult:
      type: object
      properties:
        exit: {type: integer, description: the exit status of the shell}
        table: {type: string, description: the table in use now}
        result: {type: object, description: "what the shell prints with -o json, see docs/reference/shell.md"}
        text: {type: string}
        next: {type: integer, description: "the at of the following command; absent after the last one, and after an error"}
        warnings: {type: array, items: {type: string}, description: the warnings that the command has printed}
        warning_codes: {type: array, items: {type: string}, description: the code of each warning}
        plan:
          type: object
          properties: {would: {type: string}, radius: {type: string}, confirm: {type: string, description: what to repeat}}
    Count:
      type: object
      required: [count]
      properties:
        count: {type: integer}
        index: {type: string, description: "For a query, the index that was used, if any."}
        examined: {type: integer, description: "For a query, the records or index entries that were tested."}
    TransactionOutcome: {type: object, required: [done], properties: {done: {type: boolean}}}
    Login: {type: object, properties: {user: {type: string}, password: {type: string}, token: {type: string}}}
    PartialLine: {type: object, properties: {line: {type: string}, table: {type: string}}}
    Update:
      type: object
      additionalProperties: false
      description: Any of the parameters that the URL does not have.
      properties:
        hash_key: {type: string}
        hash_key_base64: {$ref: "#/components/schemas/Base64"}
        sort_key: {type: string}
        sort_key_base64: {$ref: "#/components/schemas/Base64"}
        set: {type: string, description: "The actions, such as status = ?, payments += 1."}
        args: {type: array, items: {}, description: The parameters of set.}
        if: {type: string, description: A filter that the record must pass.}
        if_args: {type: array, items: {}, description: The parameters of if.}
        create: {type: boolean, description: A missing record starts as an empty object.}
        create_ttl: {$ref: "#/components/schemas/TTL", description: For a record that the update creates.}
        return: {type: boolean, description: Answer with the updated value.}
    Selection:
      type: object
      description: Selects records. The members mean what the parameters of the same names do.
      properties:
        hash_key: {type: string}
        hash_key_base64: {$ref: "#/components/schemas/Base64"}
        hash_key_prefix: {type: string}
        hash_key_prefix_base64: {$ref: "#/components/schemas/Base64"}
        hash_key_suffix: {type: string}
        hash_key_suffix_base64: {$ref: "#/components/schemas/Base64"}
        hash_key_contains: {type: string}
        hash_key_contains_base64: {$ref: "#/components/schemas/Base64"}
        sort_key_from: {type: string}
        sort_key_from_base64: {$ref: "#/components/schemas/Base64"}
        sort_key_below: {type: string}
        sort_key_below_base64: {$ref: "#/components/schemas/Base64"}
        sort_key_prefix: {type: string}
        sort_key_prefix_base64: {$ref: "#/components/schemas/Base64"}
        sort_key_suffix: {type: string}
        sort_key_suffix_base64: {$ref: "#/components/schemas/Base64"}
        sort_key_contains: {type: string}
        sort_key_contains_base64: {$ref: "#/components/schemas/Base64"}
        where: {type: string, description: "A filter, such as status = ? and total > 100."}
        args: {type: array, items: {}, description: The parameters of where.}
        index: {type: string}
        scan: {type: boolean}
        part: {type: integer, minimum: 0}
        parts: {type: integer, minimum: 1, maximum: 65536}
        limit: {type: integer, minimum: 1, maximum: 2147483647}
    Order:
      type: object
      properties:
        order_by: {type: array, minItems: 1, items: {type: string}, description: "Paths or aggregates, each of which may end in desc."}
        reverse: {type: boolean}
    Grouping:
      type: object
      properties:
        group_by: {type: array, minItems: 1, items: {type: string}, description: "Up to four terms."}
        aggregates: {type: array, minItems: 1, items: {type: string}, description: "Terms with count, sum, min, max or avg, such as sum(qty * price) / count(*)."}
        having: {type: string, description: "A filter on the groups, such as count(*) > ?."}
        having_args: {type: array, items: {}, description: The parameters of having.}
    PageOptions:
      type: object
      properties:
        fields: {type: array, minItems: 1, items: {type: string}, description: "The paths to return."}
        keys_only: {type: boolean}
        first_per_hash_key: {type: boolean}
        max_bytes: {type: integer, minimum: 1, maximum: 16777216}
        cursor: {type: string}
    Query:
      allOf:
        - {$ref: "#/components/schemas/Selection"}
        - {$ref: "#/components/schemas/Order"}
        - {$ref: "#/components/schemas/PageOptions"}
        - type: object
          properties:
            limit: {type: integer, minimum: 1, maximum: 10000, description: The most records of the page; 100 if it is left out.}
    CountQuery:
      allOf:
        - {$ref: "#/components/schemas/Selection"}
        - type: object
          properties:
            first_per_hash_key: {type: boolean}
    AggregateQuery:
      allOf:
        - {$ref: "#/components/schemas/Selection"}
        - {$ref: "#/components/schemas/Order"}
        - {$ref: "#/components/schemas/Grouping"}
    ExplainedQuery:
      allOf:
        - {$ref: "#/components/schemas/Selection"}
        - {$ref: "#/components/schemas/Order"}
        - {$ref: "#/components/schemas/PageOptions"}
        - {$ref: "#/components/schemas/Grouping"}
    DeleteQuery:
      allOf:
        - {$ref: "#/components/schemas/Selection"}
        - type: object
          properties:
            dry_run: {type: boolean, description: Only count the records that match.}
            cursor: {type: string}
    UpdateQuery:
      allOf:
        - {$ref: "#/components/schemas/DeleteQuery"}
        - type: object
          required: [set]
          properties:
            set: {type: string, description: The actions.}
            set_args: {type: array, items: {}, description: The parameters of set.}
    AggregateGroup:
      type: object
      required: [keys, values, skipped]
      properties:
        keys: {type: array, items: {}, description: A value for each term of group_by.}
        values: {type: array, items: {}, description: A value for each aggregate.}
        skipped: {type: array, items: {type: integer}, description: "For each aggregate, the fields that had the wrong type."}
    Aggregates:
      type: object
      required: [groups]
      properties:
        groups: {type: array, items: {$ref: "#/components/schemas/AggregateGroup"}}
        index: {type: string, description: "For a query, the index that was used, if any."}
        examined: {type: integer, description: "For a query, the records or index entries that were tested."}
    Explanation:
      type: object
      required: [reason, order, shards]
      properties:
        index: {type: string}
        reason: {type: string}
        order: {type: string}
        shards: {type: integer}
    Tally:
      type: object
      required: [matched, changed, skipped, failed, unknown]
      properties:
        matched: {type: integer}
        changed: {type: integer}
        skipped: {type: integer, description: Records that had stopped matching.}
        failed: {type: integer}
        unknown: {type: integer, description: Records that may or may not have been changed.}
        index: {type: string}
        cursor: {type: string, description: Present if the change has to be continued.}
        resume: {type: string, description: "After an error, the cursor with which the change finishes the records that are left."}
        unlisted: {type: integer, description: Failed records that did not fit into resume.}
        may_have_missed: {type: boolean, description: "Writers can have moved matching records past the change, within its index."}
        stopped: {type: boolean, description: "The error has ended the request early, so further records may match."}
        code: {$ref: "#/components/schemas/ErrorCode"}
        error: {type: string}
    ConsumerGroup:
      type: object
      required: [name, state, lag_seconds, fenced_commits, workers]
      properties:
        name: {type: string}
        state: {type: string, description: "running, copying, stopped, failing, stalled or lost"}
        lag_seconds: {type: integer}
        owner: {type: string}
        fenced_commits: {type: integer}
        left_with: {type: string, description: The failure with which the last worker has left.}
        workers: {type: array, items: {type: object, properties: {name: {type: string}, slots: {type: integer}, failure: {type: string}}}}
    ConsumerGroups: {type: object, required: [groups], properties: {groups: {type: array, items: {$ref: "#/components/schemas/ConsumerGroup"}}}}
    Identity:
      type: object
      required: [table_id, time_ms]
      properties:
        table_id: {type: integer}
        time_ms: {type: integer, description: "The cluster's time, in Unix milliseconds."}
    TableDefinition:
      type: object
      additionalProperties: false
      properties:
        partitions: {type: integer, description: A power of two; 256 if it is left out.}
        replicas: {type: integer, description: 3 if it is left out.}
        settings: {type: object, additionalProperties: {type: string}}
    Table:
      type: object
      required: [name, id, model, partitions, replicas, settings]
      properties:
        name: {type: string}
        id: {type: integer}
        model: {type: string}
        partitions: {type: integer}
        replicas: {type: integer}
        settings: {type: object, additionalProperties: {type: string}}
    Tables: {type: object, required: [tables], properties: {tables: {type: array, items: {$ref: "#/components/schemas/Table"}}}}
    IndexDefinition:
      type: object
      required: [paths]
      additionalProperties: false
      properties:
        paths: {type: array, items: {type: string}, minItems: 1, maxItems: 4}
        sort_key_prefix: {type: string, description: Only records whose sort keys begin with this are indexed.}
    Index:
      type: object
      required: [name, paths, ready, percent]
      properties:
        name: {type: string}
        paths: {type: array, items: {type: string}}
        sort_key_prefix: {type: string}
        ready: {type: boolean, description: The index answers queries.}
        percent: {type: number, description: How much of the index is built.}
    Indexes: {type: object, required: [indexes], properties: {indexes: {type: array, items: {$ref: "#/components/schemas/Index"}}}}
paths:
  /tables:
    get:
      operationId: listTables
      summary: List the tables.
      responses:
        "200": {description: The tables., content: {application/json: {schema: {$ref: "#/components/schemas/Tables"}}}}
        default: *error
  /tables/{table}:
    get:
      operationId: getTable
      summary: Describe a table.
      parameters: [*table]
      responses:
        "200": {description: The table., content: {application/json: {schema: {$ref: "#/components/schemas/Table"}}}}
        default: *error
    put:
      operationId: createTable
      summary: Create a table, unless it exists as described.
      parameters: [*table]
      requestBody: {content: {application/json: {schema: {$ref: "#/components/schemas/TableDefinition"}}}}
      responses: {"204": {description: It is done.}, default: *error}
    delete:
      operationId: dropTable
      summary: Drop a table. The shell can recall it for seven days.
      parameters: [*table, *tableID, {name: confirm, in: query, required: true, schema: {type: string}, description: The name of the table once more.},
        {name: reserve, in: query, schema: {type: string}, description: "For how long it can be recalled, in seconds or with a unit. The default is 7d."}]
      responses: {"204": {description: It is done.}, default: *error}
  /tables/{table}/identity:
    get:
      operationId: getIdentity
      summary: Get what the parameters table_id and write_id need.
      parameters: [*table]
      responses:
        "200": {description: The id and the time., content: {application/json: {schema: {$ref: "#/components/schemas/Identity"}}}}
        default: *error
  /tables/{table}/indexes:
    get:
      operationId: listIndexes
      summary: List the indexes.
      parameters: [*table]
      responses:
        "200": {description: The indexes., content: {application/json: {schema: {$ref: "#/components/schemas/Indexes"}}}}
        default: *error
  /tables/{table}/indexes/{index}:
    get:
      operationId: getIndex
      summary: Describe an index and its progress.
      parameters: [*table, &indexInPath {name: index, in: path, required: true, schema: {type: string}}]
      responses:
        "200": {description: The index., content: {application/json: {schema: {$ref: "#/components/schemas/Index"}}}}
        default: *error
    put:
      operationId: createIndex
      summary: Start to build an index, unless it exists as described.
      parameters: [*table, *indexInPath]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/IndexDefinition"}}}}
      responses: {"204": {description: It is done.}, default: *error}
    delete:
      operationId: dropIndex
      summary: Drop an index.
      parameters: [*table, *indexInPath]
      responses: {"204": {description: It is done.}, default: *error}
  /tables/{table}/records/{hash_key}/{sort_key}:
    get:
      operationId: getRecordByPath
      summary: Read a record.
      parameters: [*table, *tableID, *maxAge, *hashKeyInPath, *sortKeyInPath, *ifMatch, *ifNoneMatch, *keyCheck]
      responses: &ofGet {"200": *value, "304": {description: The record has not changed.}, default: *error}
    put:
      operationId: putRecordByPath
      summary: Write a record.
      parameters: [*table, *tableID, *idempotencyKey, *writeID, *retry, *hashKeyInPath, *sortKeyInPath, *ttl, *createTTL, *ifMatch, *ifNoneMatch, *keyCheck]
      requestBody: *newValue
      responses: &ofWrite {"204": *written, default: *error}
    patch:
      operationId: setTTLByPath
      summary: Change the TTL of a record.
      parameters: [*table, *tableID, *idempotencyKey, *writeID, *retry, *hashKeyInPath, *sortKeyInPath, *newTTL, *ifMatch, *keyCheck]
      responses: *ofWrite
    delete:
      operationId: deleteRecordByPath
      summary: Delete a record, if there is one.
      parameters: [*table, *tableID, *idempotencyKey, *writeID, *retry, *hashKeyInPath, *sortKeyInPath, *ifMatch, *keyCheck]
      responses: *ofWrite
  /tables/{table}/records/{hash_key}/{sort_key}/increment:
    post:
      operationId: incrementByPath
      summary: Add to a number, which starts at 0. Without ttl the record keeps its own.
      parameters: [*table, *tableID, *idempotencyKey, *writeID, *retry, *hashKeyInPath, *sortKeyInPath, *by, *decimal, *ttl, *createTTL, *keyCheck]
      responses: &ofIncrement {"200": *sum, default: *error}
  /tables/{table}/record:
    get:
      operationId: getRecord
      summary: Read a record with any keys.
      parameters: [*table, *tableID, *maxAge, *hashKey, *sortKey, *ifMatch, *ifNoneMatch, *keyCheck]
      responses: *ofGet
    put:
      operationId: putRecord
      summary: Write a record with any keys.
      parameters: [*table, *tableID, *idempotencyKey, *writeID, *retry, *hashKey, *sortKey, *ttl, *createTTL, *ifMatch, *ifNoneMatch, *keyCheck]
      requestBody: *newValue
      responses: *ofWrite
    patch:
      operationId: setTTL
      summary: Change the TTL of a record with any keys.
      parameters: [*table, *tableID, *idempotencyKey, *writeID, *retry, *hashKey, *sortKey, *newTTL, *ifMatch, *keyCheck]
      responses: *ofWrite
    delete:
      operationId: deleteRecord
      summary: Delete a record with any keys.
      parameters: [*table, *tableID, *idempotencyKey, *writeID, *retry, *hashKey, *sortKey, *ifMatch, *keyCheck]
      responses: *ofWrite
  /tables/{table}/record/increment:
    post:
      operationId: increment
      summary: Add to a number with any keys.
      parameters: [*table, *tableID, *idempotencyKey, *writeID, *retry, *hashKey, *sortKey, *by, *decimal, *ttl, *createTTL, *keyCheck]
      responses: *ofIncrement
  /tables/{table}/records/{hash_key}:
    get:
      operationId: listRecordsByPath
      summary: List the records of a hash key, in the order of their sort keys.
      parameters: [*table, *tableID, *maxAge, *hashKeyInPath, *sortKeyFrom, *sortKeyBelow, *sortKeyPrefix, *sortKeySuffix, *sortKeyContains, *part, *parts,
        *limit, *maxBytes, *cursor, *reverse, *keysOnly, *base64, *documents, *keyCheck]
      responses: &ofList {"200": *page, default: *error}
    delete:
      operationId: deleteRangeByPath
      summary: Delete a range of the records of a hash key, or all of them, in one atomic step.
      parameters: [*table, *tableID, *idempotencyKey, *writeID, *retry, *hashKeyInPath, *sortKeyFrom, *sortKeyBelow, *sortKeyPrefix,
        &all {name: all, in: query, schema: {type: boolean}, description: Required in place of a range to delete every record of the hash key.}, *keyCheck]
      responses: &ofDeleteRange {"204": {description: The range is empty now.}, default: *error}
  /tables/{table}/records:
    get:
      operationId: listRecords
      summary: Scan the table, or list the records of any hash key.
      parameters: [*table, *tableID, *maxAge, *onlyHashKey, *hashKeyPrefix, *hashKeySuffix, *hashKeyContains, *sortKeyFrom, *sortKeyBelow,
        *sortKeyPrefix, *sortKeySuffix, *sortKeyContains, *part, *parts, *limit, *maxBytes, *cursor, *reverse, *keysOnly, *base64, *documents, *keyCheck]
      responses: *ofList
    delete:
      operationId: deleteRange
      summary: Delete a range of the records of any hash key but the empty one.
      parameters: [*table, *tableID, *idempotencyKey, *writeID, *retry, *hashKey, *sortKeyFrom, *sortKeyBelow, *sortKeyPrefix, *all, *keyCheck]
      responses: *ofDeleteRange
  /tables/{table}/count:
    get:
      operationId: countRecords
      summary: Count the records of a hash key or of the table.
      parameters: [*table, *tableID, *maxAge, *onlyHashKey, *hashKeyPrefix, *hashKeySuffix, *hashKeyContains, *sortKeyFrom, *sortKeyBelow,
        *sortKeyPrefix, *sortKeySuffix, *sortKeyContains, *part, *parts, *keyCheck]
      responses: &ofCount
        "200":
          description: The whole count, never a part of it.
          content: {application/json: {schema: {$ref: "#/components/schemas/Count"}}}
        default: *error
  /tables/{table}/query:
    get:
      operationId: queryByURL
      summary: Find records by a filter, in one hash key, by an index or by a scan.
      parameters: [*table, *tableID, *maxAge, *onlyHashKey, *hashKeyPrefix, *hashKeySuffix, *hashKeyContains, *sortKeyFrom, *sortKeyBelow,
        *sortKeyPrefix, *sortKeySuffix, *sortKeyContains, *part, *parts, *limit, *maxBytes, *cursor, *reverse, *keysOnly, *base64, *documents,
        {name: order_by, in: query, schema: {type: string}, description: "Paths, with commas. Each may end in desc."},
        &where {name: where, in: query, schema: {type: string}, description: "A filter, such as status = ? and total > 100."},
        &args {name: args, in: query, schema: {type: string}, description: A JSON array with a value for each question mark.},
        &index {name: index, in: query, schema: {type: string}, description: The index to read. By default it is chosen by the filter.},
        &scan {name: scan, in: query, schema: {type: boolean}, description: Read the whole table if no index fits.},
        &first {name: first_per_hash_key, in: query, schema: {type: boolean},
          description: "Only the first match of each hash key, or the last with reverse."},
        {name: fields, in: query, schema: {type: string}, description: "The paths to return, with commas."}, *keyCheck]
      responses: *ofList
    post:
      operationId: query
      summary: Find records by a filter, in one hash key, by an index or by a scan.
      parameters: [*table, *tableID, *maxAge, *base64, *documents]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Query"}}}}
      responses: *ofList
  /tables/{table}/query/count:
    get:
      operationId: countQueryByURL
      summary: Count the records that a query finds.
      parameters: [*table, *tableID, *maxAge, *onlyHashKey, *hashKeyPrefix, *hashKeySuffix, *hashKeyContains, *sortKeyFrom, *sortKeyBelow,
        *sortKeyPrefix, *sortKeySuffix, *sortKeyContains, *part, *parts, *where, *args, *index, *scan, *first, *keyCheck]
      responses: *ofCount
    post:
      operationId: countQuery
      summary: Count the records that a query finds.
      parameters: [*table, *tableID, *maxAge]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/CountQuery"}}}}
      responses: *ofCount
  /tables/{table}/query/aggregate:
    post:
      operationId: aggregate
      summary: Compute counts, sums, minima, maxima and averages.
      parameters: [*table, *tableID, *maxAge]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/AggregateQuery"}}}}
      responses:
        "200": {description: All groups., content: {application/json: {schema: {$ref: "#/components/schemas/Aggregates"}}}}
        default: *error
  /tables/{table}/query/explain:
    post:
      operationId: explain
      summary: Tell how a query would be read.
      parameters: [*table, *tableID, *maxAge]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/ExplainedQuery"}}}}
      responses:
        "200": {description: The plan., content: {application/json: {schema: {$ref: "#/components/schemas/Explanation"}}}}
        default: *error
  /tables/{table}/query/update:
    post:
      operationId: updateWhere
      summary: Update the records that pass a filter.
      parameters: [*table, *tableID, *idempotencyKey]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/UpdateQuery"}}}}
      responses: &ofTally
        "207": {description: "Some records have failed, or the request has stopped early.", content: {application/json: {schema: {$ref: "#/components/schemas/Tally"}}}}
        "200": {description: No record has failed., content: {application/json: {schema: {$ref: "#/components/schemas/Tally"}}}}
        default: *error
  /tables/{table}/query/delete:
    post:
      operationId: deleteWhere
      summary: Delete the records that pass a filter.
      parameters: [*table, *tableID, *idempotencyKey]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/DeleteQuery"}}}}
      responses: *ofTally
  /tables/{table}/records/{hash_key}/{sort_key}/update:
    post:
      operationId: updateRecordByPath
      summary: Change fields of a JSON value atomically.
      parameters: [*table, *tableID, *idempotencyKey, *writeID, *retry, *hashKeyInPath, *sortKeyInPath, *args,
        &set {name: set, in: query, schema: {type: string}, description: "The actions, such as status = ?, payments += 1."},
        &if {name: if, in: query, schema: {type: string}, description: A filter that the record must pass.},
        &ifArgs {name: if_args, in: query, schema: {type: string}, description: A JSON array with the parameters of if.},
        &create {name: create, in: query, schema: {type: boolean}, description: A missing record starts as an empty object.},
        *createTTL,
        &return {name: return, in: query, schema: {type: boolean}, description: Answer with the updated value.},
        *ifMatch, *ifNoneMatch, *keyCheck]
      requestBody: &update {content: {application/json: {schema: {$ref: "#/components/schemas/Update"}}}}
      responses: &ofUpdate
        "200": {description: The updated value., headers: {ETag: *etag}, content: {application/json: {schema: {$ref: "#/components/schemas/Document"}}}}
        "204": *written
        default: *error
  /tables/{table}/record/update:
    post:
      operationId: updateRecord
      summary: Change fields of a record whose keys are given in the query or in the body.
      parameters: [*table, *tableID, *idempotencyKey, *writeID, *retry, *args, *set, *if, *ifArgs, *create, *createTTL, *return,
        {name: hash_key, in: query, schema: {type: string}}, {name: sort_key, in: query, allowEmptyValue: true, schema: {type: string}},
        *ifMatch, *ifNoneMatch, *keyCheck]
      requestBody: *update
      responses: *ofUpdate
  /tables/{table}/batch:
    post:
      operationId: batch
      summary: Run several operations, independently, or atomically on one hash key.
      parameters: [*table, *tableID, *idempotencyKey, *writeID, *retry, *maxAge, *base64, *documents]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Batch"}
      responses: {"200": *results, "207": *results, default: *error}
  /tables/{table}/transaction:
    post:
      operationId: transaction
      summary: Run operations on up to 100 hash keys at one instant, if all conditions hold.
      parameters: [*table, *tableID, *idempotencyKey, *base64, *documents]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Transaction"}
      responses:
        "200":
          description: All of it was done.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Committed"}
        default: *error
  /tables/{table}/transaction/outcome:
    post:
      operationId: transactionOutcome
      summary: Tell whether the transaction with an id was done in the last ten minutes, and cancel it if not.
      parameters: [*table, *tableID, {name: id, in: query, required: true, schema: {type: string, minLength: 1, maxLength: 128}}]
      responses:
        "200":
          description: The answer, which is final.
          content: {application/json: {schema: {$ref: "#/components/schemas/TransactionOutcome"}}}
        default: *error
  /tables/{table}/changes:
    post:
      operationId: readChanges
      summary: Read the table's changes after a cursor. It changes nothing.
      parameters:
        - *table
        - &start {name: start, in: query, schema: {$ref: "#/components/schemas/FeedStart"}, description: "Where a consumer without a cursor, or a new group, begins. The default is now."}
        - *where
        - *args
        - &wait {name: wait, in: query, schema: {type: integer, minimum: 0, maximum: 15, default: 5}, description: Seconds to wait if there is no change.}
        - *limit
        - *base64
        - *documents
        - &departures {name: departures, in: query, schema: {type: boolean}, description: Also return the puts by which a record stops passing where.}
      requestBody: &progress
        content:
          application/json:
            schema: {$ref: "#/components/schemas/FeedProgress"}
      responses: &ofPoll
        "200":
          description: The next changes, perhaps none.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Changes"}
        default: *error
  /tables/{table}/groups/{group}/poll:
    post:
      operationId: pollGroup
      summary: Commit a worker's cursor, and get the next changes of its share. The first poll creates the group.
      parameters:
        - *table
        - &consumerGroup {name: group, in: path, required: true, schema: {type: string, maxLength: 100}}
        - &worker {name: worker, in: query, required: true, schema: {type: string, maxLength: 100}, description: A name that no other running worker has.}
        - *start
        - *wait
        - *where
        - *args
        - *limit
        - *base64
        - *documents
        - *departures
      requestBody: *progress
      responses: *ofPoll
  /tables/{table}/groups/{group}/commit:
    post:
      operationId: commitGroup
      summary: Renew a worker's lease of ten seconds, and commit its cursor if one is given.
      parameters: [*table, *consumerGroup, *worker]
      requestBody: *progress
      responses: {"204": &stored {description: It is stored.}, default: *error}
  /tables/{table}/groups/{group}/leave:
    post:
      operationId: leaveGroup
      summary: Commit a worker's cursor, and hand its share to the others.
      parameters: [*table, *consumerGroup, *worker]
      requestBody: *progress
      responses: {"204": *stored, default: *error}
  /tables/{table}/groups:
    get:
      operationId: listGroups
      summary: List the consumer groups.
      parameters: [*table]
      responses:
        "200": {description: The groups., content: {application/json: {schema: {$ref: "#/components/schemas/ConsumerGroups"}}}}
        default: *error
  /tables/{table}/groups/{group}:
    put:
      operationId: createGroup
      summary: Create a consumer group, unless it exists.
      parameters: [*table, *consumerGroup, *start, {name: owner, in: query, schema: {type: string}}]
      responses: {"204": *stored, default: *error}
    delete:
      operationId: deleteGroup
      summary: Delete a consumer group.
      parameters: [*table, *consumerGroup]
      responses: {"204": *stored, default: *error}
  /tables/{table}/groups/{group}/reset:
    post:
      operationId: resetGroup
      summary: Move a consumer group to a new beginning.
      parameters: [*table, *consumerGroup, {name: to, in: query, required: true, schema: {$ref: "#/components/schemas/FeedStart"}}]
      responses: {"204": *stored, default: *error}
  /tables/{table}/groups/{group}/owner:
    put:
      operationId: setGroupOwner
      summary: Give a consumer group to a user.
      parameters: [*table, *consumerGroup, {name: owner, in: query, required: true, schema: {type: string}}]
      responses: {"204": *stored, default: *error}
    delete:
      operationId: removeGroupOwner
      summary: Leave a consumer group without an owner.
      parameters: [*table, *consumerGroup]
      responses: {"204": *stored, default: *error}
  /login:
    post:
      operationId: login
      summary: Gives a browser a cookie, by which the next calls are made in the name of a user.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Login"}
      responses:
        "200": {description: The cookie is set.}
        "401": {description: "Wrong user, password or token.", content: *consoleFailure}
        default: *consoleError
  /logout:
    post:
      operationId: logout
      summary: Ends what login began.
      responses:
        "200": {description: The cookie is gone.}
        default: *consoleError
  /cluster:
    get:
      operationId: getCluster
      summary: How the cluster is, with findings, nodes, tables and drains.
      responses:
        "200":
          description: A look that is two seconds old at most.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Cluster"}
        default: *consoleError
  /history:
    get:
      operationId: getHistory
      summary: Requests, latency, errors, processor and disk over time, of the last day at most.
      parameters:
        - {name: minutes, in: query, required: true, schema: {type: integer, minimum: 1, maximum: 1440}}
        - {name: table, in: query, schema: {type: string}, description: "Only the requests and latency of this table. The other figures remain those of the nodes."}
        - {name: node, in: query, schema: {type: string}, description: Only the figures of the replica server with this address.}
      responses:
        "200":
          description: At most 120 columns. Those for which no node has figures are left out.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/History"}
        "400": {description: A parameter is missing or out of range., content: *consoleFailure}
        "404": {description: The table or the node does not exist., content: *consoleFailure}
        default: *consoleError
  /heat:
    get:
      operationId: getHeat
      summary: Requests by time and place, of the last day at most.
      parameters:
        - {name: minutes, in: query, required: true, schema: {type: integer, minimum: 1, maximum: 1440}}
        - {name: table, in: query, schema: {type: string}, description: "without it each table has one row, with it one table has a row for each 32nd of its slots"}
      responses:
        "200":
          description: Tables that were asked nothing are missing.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Heat"}
        "400": {description: A parameter is missing or out of range., content: *consoleFailure}
        "404": {description: The table does not exist., content: *consoleFailure}
        default: *consoleError
  /changes:
    get:
      operationId: getConsoleChanges
      summary: The changes of a table after a cursor, collected for a second.
      parameters:
        - {name: table, in: query, required: true, schema: {type: string}}
        - {name: cursor, in: query, schema: {type: string}, description: "of the last answer; without it, from now on"}
      responses:
        "200":
          description: Those of one key are in their order.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/ConsoleChanges"}
        "400": {description: "The parameter table is missing, or the cursor is invalid.", content: *consoleFailure}
        "403": {description: "The caller may not read the table, or the cluster hides contents.", content: *consoleFailure}
        "404": {description: The table does not exist., content: *consoleFailure}
        "409": {description: The table keeps no changes., content: *consoleFailure}
        "410": {description: The changes after the cursor are no longer kept., content: *consoleFailure}
        default: *consoleError
  /settings:
    get:
      operationId: listSettings
      summary: What can be set for a table.
      responses:
        "200": {description: "Name, form, default and meaning of each, and the input with which the console edits it."}
        default: *consoleError
  /run:
    post:
      operationId: runCommand
      summary: Run a command of the shell.
      description: >-
        A command that changes the cluster is only planned at first: the answer has plan. It is
        carried out when the same request comes with confirm. Events, slow requests, hot keys, jobs and
        records are all had this way; docs/reference/commands.md lists the commands. A command that fails
        still has the status 200, so look at exit. Words are read as the shell reads them: --help is a
        flag, - is an empty input, and hex:41 is one byte. The words after the word --literal are taken
        as they are. Programs that work with records are better served by /tables.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Command"}
            example: {line: get user1 name, table: temp}
      responses:
        "200":
          description: The command ran, or is planned.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/CommandResult"}
        default: *consoleError
  /complete:
    post:
      operationId: completeCommand
      summary: What the last word of a line may become.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/PartialLine"}
      responses:
        "200": {description: "The last word, and the words that fit."}
        default: *consoleError
