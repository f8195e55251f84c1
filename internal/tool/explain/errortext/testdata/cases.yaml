# Why a NATS client was refused or got no answer, and what mends it. cases_test.go explains the fields.

# JetStream, KV and object store: a grant is missing
- id: kv-open-without-info
  pasted: |
    nats: permissions violation: Permissions Violation for Publish to "$JS.API.STREAM.INFO.KV_tasks" on connection [10]
    2026/12/24 16:47:01 open bucket: context deadline exceeded
  tried: js.KeyValue(ctx, "tasks")
  client: nats.go 1.55.0
  server: {permissions: {publish: ["$KV.tasks.>"], subscribe: ["_INBOX.>"]}}
  cause: to open a bucket the client asks for its stream, and the user may not publish that request
  decision: deny
  mend: 'publish: ["$JS.API.STREAM.INFO.KV_tasks"]'
  also:
    - the grant is there but written without the dollar sign, JS.API.STREAM.INFO.KV_tasks
  terms: ["$JS.API.STREAM.INFO.KV_tasks"]
- id: kv-get-js
  pasted: |
    /home/dev/app/node_modules/@nats-io/nats-core/lib/request.js:18
                this.ctx = new errors_1.RequestError();
                           ^

    RequestError: Permissions Violation for Publish to "$JS.API.STREAM.MSG.GET.KV_profiles"
        at new BaseRequest (/home/dev/app/node_modules/@nats-io/nats-core/lib/request.js:18:24)
        at new RequestOne (/home/dev/app/node_modules/@nats-io/nats-core/lib/request.js:97:9)
        at NatsConnectionImpl.request (/home/dev/app/node_modules/@nats-io/nats-core/lib/nats.js:356:23)
        at StreamAPIImpl._request (/home/dev/app/node_modules/@nats-io/jetstream/lib/jsbaseclient_api.js:102:41)
        at StreamAPIImpl.getMessage (/home/dev/app/node_modules/@nats-io/jetstream/lib/jsmstream_api.js:480:34)
        at Bucket.get (/home/dev/app/node_modules/@nats-io/kv/lib/kv.js:538:45)
        at file:///home/dev/app/index.mjs:8:20
  tried: kv.get("alice")
  client: nats.js 3.4.0
  server: {permissions: {publish: ["$JS.API.STREAM.INFO.KV_profiles"], subscribe: ["_INBOX.>"]}}
  cause: nats.js reads a key by STREAM.MSG.GET, where other clients use DIRECT.GET; the user may not publish it
  decision: deny
  mend: 'publish: ["$JS.API.STREAM.MSG.GET.KV_profiles"]'
  terms: ["$JS.API.STREAM.MSG.GET.KV_profiles"]
- id: kv-put-py-lower-case
  pasted: |
    nats: encountered error
    nats.errors.Error: nats: permissions violation for publish to "$kv.settings.theme"
    Traceback (most recent call last):
      File "/usr/local/lib/python3.12/asyncio/tasks.py", line 520, in wait_for
        return await fut
               ^^^^^^^^^
    asyncio.exceptions.CancelledError

    The above exception was the direct cause of the following exception:

    Traceback (most recent call last):
      File "/usr/local/lib/python3.12/site-packages/nats/aio/client.py", line 1103, in _request_new_style
        return await asyncio.wait_for(future, timeout)
               ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
      File "/usr/local/lib/python3.12/asyncio/tasks.py", line 519, in wait_for
        async with timeouts.timeout(timeout):
      File "/usr/local/lib/python3.12/asyncio/timeouts.py", line 115, in __aexit__
        raise TimeoutError from exc_val
    TimeoutError

    During handling of the above exception, another exception occurred:

    Traceback (most recent call last):
      File "/home/dev/app/main.py", line 12, in <module>
        asyncio.run(main())
      File "/usr/local/lib/python3.12/asyncio/runners.py", line 194, in run
        return runner.run(main)
               ^^^^^^^^^^^^^^^^
      File "/usr/local/lib/python3.12/asyncio/runners.py", line 118, in run
        return self._loop.run_until_complete(task)
               ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
      File "/usr/local/lib/python3.12/asyncio/base_events.py", line 684, in run_until_complete
        return future.result()
               ^^^^^^^^^^^^^^^
      File "/home/dev/app/main.py", line 9, in main
        await kv.put("Theme", b"dark")
      File "/usr/local/lib/python3.12/site-packages/nats/js/kv.py", line 222, in put
        pa = await self._js.publish(f"{self._pre}{key}", value)
             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
      File "/usr/local/lib/python3.12/site-packages/nats/js/client.py", line 208, in publish
        msg = await self._nc.request(
              ^^^^^^^^^^^^^^^^^^^^^^^
      File "/usr/local/lib/python3.12/site-packages/nats/aio/client.py", line 1068, in request
        msg = await self._request_new_style(subject, payload, timeout=timeout, headers=headers)
              ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
      File "/usr/local/lib/python3.12/site-packages/nats/aio/client.py", line 1105, in _request_new_style
        raise errors.TimeoutError
    nats.errors.TimeoutError: nats: timeout
  tried: kv = await js.key_value("Settings"); await kv.put("Theme", b"dark")
  client: nats.py 2.15.0
  server: {permissions: {publish: ["$JS.API.STREAM.INFO.KV_Settings"], subscribe: ["_INBOX.>"]}}
  cause: the user may not write the key Theme; nats.py prints subjects in lower case, the grant needs the real letters
  decision: deny
  mend: 'publish: ["$KV.Settings.Theme"]'
  terms: ["$KV.Settings.Theme"]
- id: kv-add-cli
  pasted: |
    16:47:11 >>> Unexpected NATS error: nats: permissions violation: Permissions Violation for Publish to "$JS.API.INFO"
    nats: error: context deadline exceeded
  tried: nats kv add sessions
  client: nats 0.5.1
  server: {permissions: {publish: ["$JS.API.STREAM.CREATE.KV_sessions"], subscribe: ["_INBOX.>"]}}
  cause: before it creates the bucket, the command asks for the account and for the stream; the user may do neither
  decision: deny
  mend: 'publish: ["$JS.API.INFO", "$JS.API.STREAM.INFO.KV_sessions"]'
  terms: ["$JS.API.INFO", "$JS.API.STREAM.INFO.KV_sessions"]
- id: kv-watch-go
  pasted: |
    nats: permissions violation: Permissions Violation for Publish to "$JS.API.CONSUMER.CREATE.KV_jobs.rQBn223c.$KV.jobs.j
  tried: kv.Watch(ctx, "job.*")
  client: nats.go 1.55.0
  server: {permissions: {publish: ["$JS.API.STREAM.INFO.KV_jobs", "$JS.API.CONSUMER.CREATE.KV_jobs"], subscribe: ["_INBOX.>"]}}
  cause: a watch creates a consumer, and its subject ends in the key filter; the user has the subject without a filter
  decision: deny
  mend: 'publish: ["$JS.API.CONSUMER.CREATE.KV_jobs.*.$KV.jobs.job.*", "$JS.API.CONSUMER.DELETE.KV_jobs.*"]'
  terms: ["$JS.API.CONSUMER.CREATE.KV_jobs"]
- id: js-publish-java
  pasted: |
    Dec 24, 2026 4:47:37 PM io.nats.client.impl.ErrorListenerLoggerImpl errorOccurred
    SEVERE: errorOccurred, Connection: 10, Error: Permissions Violation for Publish to "orders.new"
    Exception in thread "main" java.io.IOException: Timeout or no response waiting for NATS JetStream server
    	at io.nats.client.impl.NatsJetStreamImpl.responseRequired(NatsJetStreamImpl.java:264)
    	at io.nats.client.impl.NatsJetStreamImpl.makeInternalRequestResponseRequired(NatsJetStreamImpl.java:254)
    	at io.nats.client.impl.NatsJetStream.publishSyncInternal(NatsJetStream.java:159)
    	at io.nats.client.impl.NatsJetStream.publish(NatsJetStream.java:55)
    	at Main.main(Main.java:10)
  client: nats.java 2.26.3
  server: {permissions: {publish: ["shipping.>"], subscribe: ["_INBOX.>"]}}
  cause: the user may not publish orders.new, so no stream gets the message and no acknowledgement comes
  decision: deny
  mend: 'publish: ["orders.new"]'
  terms: ["orders.new"]
- id: js-subscribe-stream-names
  pasted: |
    nats: permissions violation: Permissions Violation for Publish to "$JS.API.STREAM.NAMES" on connection [10]
    panic: context deadline exceeded

    goroutine 1 [running]:
    main.subscribe()
    	example.com/app/main.go:120 +0xf1
    main.main()
    	example.com/app/main.go:66 +0x66
  tried: js.Subscribe("orders.new", handler, nats.Durable("mail"))
  client: nats.go 1.55.0
  server: {permissions: {publish: ["$JS.API.CONSUMER.*.ORDERS.>", "$JS.ACK.ORDERS.mail.>"], subscribe: ["_INBOX.>"]}}
  cause: js.Subscribe looks up the stream of the subject, and the user may not ask for it
  decision: deny
  mend: 'publish: ["$JS.API.STREAM.NAMES"]'
  terms: ["$JS.API.STREAM.NAMES"]
- id: consumer-create-old-grant
  pasted: |
    5.0:go" - "APP/user:app" - Publish Violation - Subject "$JS.API.CONSUMER.CREATE.ORDERS.mail.orders.new"
  tried: 'js.CreateOrUpdateConsumer(ctx, "ORDERS", jetstream.ConsumerConfig{Durable: "mail", FilterSubject: "orders.new"})'
  client: nats.go 1.55.0
  server: {permissions: {publish: ["$JS.API.CONSUMER.DURABLE.CREATE.ORDERS.mail", "$JS.API.CONSUMER.CREATE.ORDERS"], subscribe: ["_INBOX.>"]}}
  cause: clients of today create a consumer on a subject that ends in its name and filter; the user has the two older subjects
  decision: deny
  mend: 'publish: ["$JS.API.CONSUMER.CREATE.ORDERS.mail.orders.new"]'
  terms: ["$JS.API.CONSUMER.CREATE.ORDERS.mail"]
- id: consume-without-next
  pasted: |
    nats: permissions violation: Permissions Violation for Publish to "$JS.API.CONSUMER.MSG.NEXT.ORDERS.mail" on connection [14]
    2026/12/24 16:48:08 no message after 7s
  tried: cons.Consume(handler)
  client: nats.go 1.55.0
  server: {permissions: {publish: ["$JS.API.CONSUMER.INFO.ORDERS.mail", "$JS.ACK.ORDERS.mail.>"], subscribe: ["_INBOX.>"]}}
  cause: the consumer is found, but the user may not ask it for messages
  decision: deny
  mend: 'publish: ["$JS.API.CONSUMER.MSG.NEXT.ORDERS.mail"]'
  terms: ["$JS.API.CONSUMER.MSG.NEXT.ORDERS.mail"]
- id: ack-without-grant
  pasted: |
    2026/12/24 16:48:10 orders.new delivery 1: ack error: <nil>
    2026/12/24 16:48:11 orders.new delivery 2: ack error: <nil>
    2026/12/24 16:48:12 orders.new delivery 3: ack error: <nil>

    2026-12-24T16:48:10.165812314Z [1] 2026/12/24 16:48:10.165812 [ERR] 127.0.0.1:36556 - cid:14 - "v1.55.0:go" - "APP/user:app" - Publish Violation - Subject "$JS.ACK.ORDERS.mail.1.1.1.1798130890141148707.0"
    2026-12-24T16:48:11.167389314Z [1] 2026/12/24 16:48:11.167389 [ERR] 127.0.0.1:36556 - cid:14 - "v1.55.0:go" - "APP/user:app" - Publish Violation - Subject "$JS.ACK.ORDERS.mail.2.1.2.1798130890141148707.0"
  tried: msg.Ack(); the same messages come again and again
  client: nats.go 1.55.0
  server: {permissions: {publish: ["$JS.API.CONSUMER.INFO.ORDERS.mail", "$JS.API.CONSUMER.MSG.NEXT.ORDERS.mail"], subscribe: ["_INBOX.>"]}}
  cause: the acknowledgement is a publish, the server refuses it, and so delivers the message again
  decision: deny
  mend: 'publish: ["$JS.ACK.ORDERS.mail.>"]'
  terms: ["$JS.ACK.ORDERS.mail"]
- id: jetstream-manager-info
  pasted: |
    /home/dev/app/node_modules/@nats-io/nats-core/lib/request.js:18
                this.ctx = new errors_1.RequestError();
                           ^

    RequestError: Permissions Violation for Publish to "$JS.API.INFO"
        at new BaseRequest (/home/dev/app/node_modules/@nats-io/nats-core/lib/request.js:18:24)
  tried: jetstreamManager(nc)
  client: nats.js 3.4.0
  server: {permissions: {publish: ["$JS.API.STREAM.INFO.ORDERS"], subscribe: ["_INBOX.>"]}}
  cause: jetstreamManager() asks for the account first, and the user may not
  decision: deny
  mend: 'publish: ["$JS.API.INFO"]'
  terms: ["$JS.API.INFO"]
- id: object-put-cli
  pasted: |
    16:48:34 >>> Unexpected NATS error: nats: permissions violation: Permissions Violation for Publish to "$O.FILES.C.X6859bZwCe0ZnUJgb8nStJ"
    16:48:34 >>> Unexpected NATS error: nats: permissions violation: Permissions Violation for Publish to "$O.FILES.M.cmVwb3J0LnR4dA=="
    16:48:39 >>> Unexpected NATS error: nats: permissions violation: Permissions Violation for Publish to "$JS.API.STREAM.PURGE.OBJ_FILES"
    nats: error: nats: timeout waiting for ack

    [7443] 2026/12/24 16:48:34.998671 [ERR] 127.0.0.1:39764 - cid:10 - "v1.55.0:go:NATS CLI Version v0.5.1" - "APP/user:app" - Publish Violation - Subject "$O.FILES.C.X6859bZwCe0ZnUJgb8nStJ"
    [7443] 2026/12/24 16:48:34.999135 [ERR] 127.0.0.1:39764 - cid:10 - "v1.55.0:go:NATS CLI Version v0.5.1" - "APP/user:app" - Publish Violation - Subject "$O.FILES.M.cmVwb3J0LnR4dA=="
  tried: nats object put FILES report.txt
  client: nats 0.5.1
  server: {permissions: {publish: ["$JS.API.STREAM.INFO.OBJ_FILES", "$JS.API.STREAM.MSG.GET.OBJ_FILES", "$JS.API.DIRECT.GET.OBJ_FILES.>"], subscribe: ["_INBOX.>"]}}
  cause: an object is written as chunks and as a description, on two subjects that the user may not publish
  decision: deny
  mend: 'publish: ["$O.FILES.C.*", "$O.FILES.M.*"]'
  terms: ["$O.FILES.C", "$O.FILES.M"]

# The client cannot hear the answer: its inbox
- id: request-other-inbox-go-silent
  pasted: |
    2026/12/24 16:41:40 nats: timeout
  tried: nc.Request("orders.price", data, 2*time.Second)
  client: nats.go 1.55.0
  server: {permissions: {publish: ["orders.price"], subscribe: ["_INBOX_app.>"]}}
  cause: the answer goes to _INBOX.…, and the credential admits _INBOX_app.> alone; the program hides the error of the subscription
  decision: unreachable reply
  mend: nats.CustomInboxPrefix("_INBOX_app")
  also:
    - 'the service gets the request but may not answer: it needs allow_responses'
    - the service is there but gives no answer in time
  terms: ["inbox", "prefix"]
- id: request-other-inbox-cli
  pasted: |
    16:41:34 Sending request on "orders.price"
    16:41:34 >>> Unexpected NATS error: nats: permissions violation: Permissions Violation for Subscription to "_INBOX.bXCNfOvA7fbKVo6V01W2wz.Pj1TbYcQ"
  tried: nats request orders.price 42
  client: nats 0.5.1
  server: {permissions: {publish: ["orders.price"], subscribe: ["_INBOX_app.>"]}}
  cause: the command waits on _INBOX.…, and the credential admits _INBOX_app.> alone
  decision: unreachable reply
  mend: --inbox-prefix _INBOX_app
  also:
    - 'the user may subscribe nothing: subscribe {deny: ">"}'
  terms: ["_INBOX", "prefix"]
- id: kv-other-inbox-py
  pasted: |
    nats: encountered error
    nats.errors.Error: nats: permissions violation for subscription to "_inbox.flw2meesywhdaw3jyst7b9.*"
      File "/usr/local/lib/python3.12/site-packages/nats/js/manager.py", line 464, in _api_request
        msg = await self._nc.request(req_subject, req, timeout=timeout)
              ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
      File "/usr/local/lib/python3.12/site-packages/nats/aio/client.py", line 1068, in request
        msg = await self._request_new_style(subject, payload, timeout=timeout, headers=headers)
              ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
      File "/usr/local/lib/python3.12/site-packages/nats/aio/client.py", line 1105, in _request_new_style
        raise errors.TimeoutError
    nats.errors.TimeoutError: nats: timeout
  tried: await js.key_value("settings")
  client: nats.py 2.15.0
  server: {permissions: {publish: ["$JS.API.STREAM.INFO.KV_settings"], subscribe: ["_INBOX_app.>"]}}
  cause: the client may not subscribe its inbox, so the answer about the bucket cannot arrive
  decision: unreachable reply
  mend: inbox_prefix="_INBOX_app"
  terms: ["inbox", "prefix"]
- id: js-publish-without-inbox
  pasted: |
    nats: permissions violation: Permissions Violation for Subscription to "_INBOX.OqdxJXgyBMLsng4ZKeuI8W.*" on connection [10]
    2026/12/24 16:47:49 context deadline exceeded
  tried: js.Publish(ctx, "orders.new", data)
  client: nats.go 1.55.0
  server: {permissions: {publish: ["orders.>"], subscribe: ["shipping.>"]}}
  cause: the message is stored (a second try stores it twice), but its acknowledgement goes to an inbox that the user may not subscribe
  decision: unreachable reply
  mend: 'subscribe: ["_INBOX.>"]'
  also:
    - the credential admits another prefix, such as _INBOX_app.>
    - the grant is _INBOX.*, one token too short
  terms: ["_INBOX"]

# Core: publish, subscribe, queue, responses
- id: publish-refused-go
  pasted: |
    [pod/nats-0/nats] 2026-12-24T16:41:57.300109314Z [1] 2026/12/24 16:41:57.300109 [ERR] 127.0.0.1:40310 - cid:6 - "v1.55.0:go" - "APP/user:app" - Publish Violation - Subject "orders.new"
  client: nats.go 1.55.0
  server: {permissions: {publish: ["orders.created"]}}
  cause: the user may not publish orders.new
  decision: deny
  mend: 'publish: ["orders.new"]'
  also:
    - a deny covers the subject, and deny wins over allow
  terms: ["orders.new"]
- id: publish-refused-json-log
  pasted: |
    {"time":"2026-12-24T16:41:58.139580047Z","level":"ERROR","msg":"nats error","err":"nats: permissions violation: Permissions Violation for Publish to \"telemetry.eu-1.cpu\""}
  client: nats.go 1.55.0
  server: {permissions: {publish: ["telemetry.*"]}}
  cause: telemetry.* admits one token after telemetry, and this subject has two
  decision: deny
  mend: 'publish: ["telemetry.*.cpu"]'
  terms: ["telemetry.eu-1.cpu|telemetry.*.cpu|telemetry.>"]
- id: subscribe-refused-js
  pasted: |
    /home/dev/app/node_modules/@nats-io/nats-core/lib/errors.js:266
            return new PermissionViolationError(s, operation, subject, queue);
                   ^

    PermissionViolationError: Permissions Violation for Subscription to "orders.>"
        at PermissionViolationError.parse (/home/dev/app/node_modules/@nats-io/nats-core/lib/errors.js:266:16)
        at ProtocolHandler.toError (/home/dev/app/node_modules/@nats-io/nats-core/lib/protocol.js:641:60)
        at ProtocolHandler.processError (/home/dev/app/node_modules/@nats-io/nats-core/lib/protocol.js:678:37)
        at ProtocolHandler.push (/home/dev/app/node_modules/@nats-io/nats-core/lib/protocol.js:777:22)
        at Parser.parse (/home/dev/app/node_modules/@nats-io/nats-core/lib/parser.js:330:45)
        at /home/dev/app/node_modules/@nats-io/nats-core/lib/protocol.js:478:37
        at process.processTicksAndRejections (node:internal/process/task_queues:104:5) {
      operation: 'subscription',
      subject: 'orders.>',
      queue: undefined
    }

    Node.js v24.16.0
  tried: nc.subscribe("orders.>")
  client: nats.js 3.4.0
  server: {permissions: {subscribe: ["orders.new", "orders.paid"]}}
  cause: the user may subscribe orders.new and orders.paid, not all orders
  decision: deny
  mend: 'subscribe: ["orders.>"]'
  terms: ["orders.>"]
- id: queue-subscribe-refused
  pasted: |
    16:42:06 Subscribing on jobs.resize
    nats: error: nats: permissions violation: Permissions Violation for Subscription to "jobs.resize" using queue "workers"
  tried: nats sub jobs.resize --queue workers
  client: nats 0.5.1
  server: {permissions: {subscribe: ["jobs.resize resizers"]}}
  cause: the grant is for the queue group resizers, and the client joins workers
  decision: deny
  mend: 'subscribe: ["jobs.resize workers"]'
  terms: ["jobs.resize", "workers"]
- id: reply-without-responses
  pasted: "[9395] 2026/12/24 16:49:34.492276 [\u001b[31mERR\u001b[0m] 127.0.0.1:41674 - cid:8 - \"v1.55.0:go\" - \"APP/user:app\" - Publish Violation - Subject \"_INBOX.naa6bAg3yT5wftRSj7WZmY.yppZr5qD\""
  client: nats.go 1.55.0
  server: {permissions: {publish: ["price.changed"], subscribe: ["price.get"]}}
  cause: a service answers on the inbox of whoever asks, and the user may not publish there
  decision: deny
  mend: 'allow_responses: true'
  also:
    - 'the answer is the second one, or late: allow_responses admits one, for two minutes'
  terms: ["allow_responses"]
- id: second-response
  pasted: |
    Permissions Violation for Publish to "_INBOX.btsLlsbXqoATBZI8MIabS2.7C4Xx8ql"
  tried: m.respond() called twice for one request
  client: nats.js 3.4.0
  server: {permissions: {subscribe: ["report.make"], allow_responses: true}}
  cause: 'allow_responses: true admits one answer to each request, and this is the second'
  decision: deny
  mend: 'allow_responses: {max: 2, expires: "1m"}'
  also:
    - there is no allow_responses at all
  terms: ["allow_responses", "max"]
- id: micro-discovery
  pasted: |
    Dec 24 16:42:35 broker nats-server[24596]: [24596] 2026/12/24 16:42:35.542820 [ERR] 127.0.0.1:57034 - cid:6 - "v1.55.0:go" - "APP/user:app" - Subscription Violation - Subject "$SRV.INFO", SID 1
    Dec 24 16:42:35 broker nats-server[24596]: [24596] 2026/12/24 16:42:35.542846 [ERR] 127.0.0.1:57034 - cid:6 - "v1.55.0:go" - "APP/user:app" - Subscription Violation - Subject "$SRV.INFO.price", SID 2
    Dec 24 16:42:35 broker nats-server[24596]: [24596] 2026/12/24 16:42:35.542854 [ERR] 127.0.0.1:57034 - cid:6 - "v1.55.0:go" - "APP/user:app" - Subscription Violation - Subject "$SRV.INFO.price.hoxy2gbx2LClAgJPez6MiV", SID 3
    Dec 24 16:42:35 broker nats-server[24596]: [24596] 2026/12/24 16:42:35.542860 [ERR] 127.0.0.1:57034 - cid:6 - "v1.55.0:go" - "APP/user:app" - Subscription Violation - Subject "$SRV.PING", SID 4
  tried: micro.AddService(nc, config); the service answers
  client: nats.go 1.55.0
  server: {permissions: {subscribe: ["price.get q"], allow_responses: true}}
  cause: 'the service answers, but it cannot be found or asked for its state: it may not subscribe the subjects for that'
  decision: deny
  mend: 'subscribe: ["$SRV.>"]'
  terms: ["$SRV"]

# Between accounts, and over leaf nodes
- id: account-request-not-imported
  pasted: |
    2026/12/24 16:50:20 nats: no responders available for request
  tried: nc.Request("price.get", data, time.Second) as a user of account WEB; the service runs in account SHOP
  client: nats.go 1.55.0
  server: {file: conf/two-accounts.conf}
  cause: 'accounts do not see each other: SHOP must export price.get and WEB must import it'
  decision: not NATS permissions
  mend: 'accounts { SHOP { exports: [ {service: "price.get"} ] }, WEB { imports: [ {service: {account: SHOP, subject: "price.get"}} ] } }'
  also:
    - no service runs at all
    - 'at a leaf node: the user of the leaf node connection may not publish price.get at the hub'
  terms: ["import", "export"]
- id: account-jetstream-elsewhere
  pasted: |
    2026/12/24 16:42:29 nats: API error: code=503 err_code=10039 description=JetStream not enabled for account
  tried: js.Stream(ctx, "ORDERS") as a user of account WEB; the stream is in account SHOP
  client: nats.go 1.55.0
  server: {file: conf/two-accounts.conf}
  cause: the client asks the JetStream of its own account, which has none; the stream is in SHOP
  decision: not NATS permissions
  mend: 'accounts { SHOP { exports: [ {service: "$JS.API.>"} ] }, WEB { imports: [ {service: {account: SHOP, subject: "$JS.API.>"}, to: "JS.shop.API.>"} ] } }; in the client jetstream.NewWithAPIPrefix(nc, "JS.shop.API")'
  also:
    - the stream is in this account, but JetStream is off there
  terms: ["import", "$JS.API"]
- id: account-ack-not-imported
  pasted: |
    2026/12/24 16:42:30 received orders.new
    2026/12/24 16:42:30 ack: nats: no responders available for request
  tried: msg.DoubleAck(ctx) as a user of account WEB, over an imported $JS.API.>
  client: nats.go 1.55.0
  server: {file: conf/two-accounts-api.conf}
  cause: the API is imported and acknowledgements are not
  decision: not NATS permissions
  mend: 'accounts { SHOP { exports: [ {service: "$JS.ACK.>"} ] }, WEB { imports: [ {service: {account: SHOP, subject: "$JS.ACK.>"}} ] } }   # beside $JS.API.>'
  terms: ["$JS.ACK"]
- id: account-kv-watch-silent
  pasted: |
    2026/12/24 16:46:51 watch: no update after 8s
  tried: kv.WatchAll(ctx) as a user of account WEB, over an imported $JS.API.>
  client: nats.go 1.55.0
  server: {file: conf/two-accounts-api.conf}
  cause: the updates go to an inbox in account SHOP, which the client in WEB cannot hear
  decision: unreachable reply
  mend: 'accounts { SHOP { exports: [ {stream: "deliver.web.>"} ] }, WEB { imports: [ {stream: {account: SHOP, subject: "deliver.web.>"}} ] } }; in the client nats.CustomInboxPrefix("deliver.web")'
  terms: ["import", "inbox|deliver"]
- id: leaf-domain-missing
  pasted: |
    nats: error: could not pick a Stream to operate on: cannot pick a Stream without a terminal and no Stream name supplied
  tried: nats stream info ORDERS at the leaf node; the stream is at the hub
  client: nats 0.5.1
  server: {file: [conf/leaf-hub.conf, conf/leaf-edge.conf]}
  cause: the leaf node has its own JetStream, which answers first and has no such stream
  decision: not NATS permissions
  mend: nats --js-domain hub stream info ORDERS
  also:
    - the name is wrong
  terms: ["domain"]
- id: leaf-domain-missing-kv-js
  pasted: |
    /home/dev/app/node_modules/@nats-io/jetstream/lib/jsbaseclient_api.js:113
                            ? new jserrors_1.JetStreamNotEnabled("jetstream is not enabled", {
                              ^

    JetStreamNotEnabled: jetstream is not enabled
        at StreamAPIImpl._request (/home/dev/app/node_modules/@nats-io/jetstream/lib/jsbaseclient_api.js:113:27)
        at process.processTicksAndRejections (node:internal/process/task_queues:104:5)
        at async StreamAPIImpl.info (/home/dev/app/node_modules/@nats-io/jetstream/lib/jsmstream_api.js:389:19)
        at async Bucket.status (/home/dev/app/node_modules/@nats-io/kv/lib/kv.js:812:20)
        at async file:///home/dev/app/index.mjs:8:14 {
      [cause]: RequestError: no responders: '$JS.API.STREAM.INFO.KV_flags'
          at new BaseRequest (/home/dev/app/node_modules/@nats-io/nats-core/lib/request.js:18:24)
  tried: new Kvm(nc).open("flags") at the leaf node, which has no JetStream of its own; the bucket is at the hub
  client: nats.js 3.4.0
  server: {file: [conf/leaf-hub.conf, conf/leaf-without-jetstream-edge.conf]}
  cause: JetStream requests without a domain do not leave the leaf node
  decision: not NATS permissions
  mend: 'new Kvm(jetstream(nc, { domain: "hub" }))'
  also:
    - JetStream is off in the whole server
  terms: ["domain"]
- id: leaf-login-refused
  pasted: |
    [25481] 2026/12/24 16:42:53.080309 [ERR] 127.0.0.1:34045 - lid:6 - Leafnode Error 'Authorization Violation'
    [25472] 2026/12/24 16:42:53.077663 [ERR] 127.0.0.1:59532 - lid:6 - authentication error - User "leaf"
  tried: connect a leaf node to the hub
  client: nats-server 2.15.3
  server: {file: [conf/leaf-hub.conf, conf/leaf-wrong-password-edge.conf]}
  cause: the hub refuses the password of the leaf node
  decision: login refused
  mend: 'leafnodes { remotes: [ {url: "nats-leaf://leaf:leaf@hub:7422", account: SHOP} ] }   # the password of the hub''s user'
  terms: ["leaf", "password|credential"]

# Login refused
- id: login-no-credentials
  pasted: |
    2026/12/24 16:43:49 nats: Authorization Violation
  client: nats.go 1.55.0
  server: {file: conf/password.conf}
  cause: the client sends no name and no password, and the server wants them
  decision: login refused
  mend: nats.UserInfo("app", "s3cret")
  also:
    - a wrong password, or a user that the server does not know
    - 'a credential that the server does not take: expired, not yet valid, revoked, of an unknown account or another operator, or its signing key is gone'
    - not from this address, at this hour or by this connection type
    - the auth callout refuses, or does not answer
  terms: ["password|credential"]
- id: login-wrong-password
  pasted: |2
      File "/usr/local/lib/python3.12/site-packages/nats/__init__.py", line 46, in connect
        await nc.connect(servers, **options)
      File "/usr/local/lib/python3.12/site-packages/nats/aio/client.py", line 573, in connect
        raise e
      File "/usr/local/lib/python3.12/site-packages/nats/aio/client.py", line 557, in connect
        await self._process_connect_init()
      File "/usr/local/lib/python3.12/site-packages/nats/aio/client.py", line 2245, in _process_connect_init
        raise errors.Error("nats: " + err_msg.rstrip("\r\n"))
    nats.errors.Error: nats: 'Authorization Violation'

    {"log":"[1] 2026/12/24 16:41:18.957657 [ERR] 127.0.0.1:44710 - cid:5 - authentication error - User \"app\"\n","stream":"stderr","time":"2026-12-24T16:41:18.957657314Z"}
  client: nats.py 2.15.0
  server: {file: conf/password.conf}
  cause: the password is wrong
  decision: login refused
  mend: the password that the server has for the user app
  also:
    - the server does not know the user
    - the user may connect by WebSocket alone
    - the auth callout refuses
  terms: ["password"]
- id: login-expired
  pasted: |
    2026/12/24 16:40:43 connect: nats: Authorization Violation

    [18286] 2026/12/24 16:40:43.860755 [DBG] 127.0.0.1:47518 - cid:5 - User JWT no longer valid: &{Issues:[claim is expired]}
    [18286] 2026/12/24 16:40:43.860838 [ERR] 127.0.0.1:47518 - cid:5 - authentication error
  client: nats.go 1.55.0
  server: {user: {exp: an hour ago}}
  cause: the credential has expired
  decision: login refused
  mend: a new credential of the same user
  terms: ["expired"]
- id: login-expired-while-connected
  pasted: |
    nats: authentication expired on connection [5]
    2026/12/24 16:50:25 disconnected: EOF
    nats: authentication expired on connection [7]
    2026/12/24 16:50:25 closed: nats: User Authentication Expired
  client: nats.go 1.55.0
  server: {user: {exp: in 4 seconds}}
  cause: the credential expired during the connection; the client tried once more with the same one and gave up
  decision: login refused
  mend: 'a new credential in the same file before the old one expires: nats.go reads the file at each connect'
  terms: ["expired"]
- id: login-not-yet-valid
  pasted: |
    /home/dev/app/node_modules/@nats-io/nats-core/lib/errors.js:110
                    return new AuthorizationError(s);
                           ^

    AuthorizationError: Authorization Violation

    [18605] 2026/12/24 16:40:58.442921 [DBG] 127.0.0.1:51400 - cid:5 - User JWT no longer valid: &{Issues:[claim is not yet valid]}
    [18605] 2026/12/24 16:40:58.442976 [ERR] 127.0.0.1:51400 - cid:5 - authentication error - Nkey "UAPBXIBAG6QW4ORGBVT5GHL2NT6SPCDXAASUUTRTLDRLHNZC5OFOB5LD"
  client: nats.js 3.4.0
  server: {user: {nbf: in an hour}}
  cause: the credential is valid from a later time on, or the clocks differ
  decision: login refused
  mend: a credential without nbf
  terms: ["not yet valid|not before|nbf|clock"]
- id: login-revoked
  pasted: |
    nats: error: nats: Authorization Violation

    [10487] 2026/12/24 16:50:34.277029 [DBG] 127.0.0.1:39040 - cid:5 - User authentication revoked
    [10487] 2026/12/24 16:50:34.277056 [ERR] 127.0.0.1:39040 - cid:5 - authentication error
  client: nats 0.5.1
  server: {account: {revocations: [this user]}}
  cause: the account has revoked this user
  decision: login refused
  mend: a new credential of the same user, made after the time of the revocation
  terms: ["revoked"]
- id: login-unknown-account
  pasted: |
    2026/12/24 16:41:00 connect: nats: Authorization Violation

    [18758] 2026/12/24 16:41:00.765582 [WRN] Account fetch failed: account missing
    [18758] 2026/12/24 16:41:00.765588 [DBG] 127.0.0.1:55144 - cid:5 - Account JWT lookup error: account missing
    [18758] 2026/12/24 16:41:00.765624 [ERR] 127.0.0.1:55144 - cid:5 - authentication error
  client: nats.go 1.55.0
  server: {account: not in the resolver}
  cause: the server does not have the account of this credential
  decision: login refused
  mend: 'resolver_preload: {ACCOUNT_KEY: ACCOUNT_JWT}'
  terms: ["account", "push|resolver"]
- id: login-other-operator
  pasted: |
    nats: error: nats: Authorization Violation

    [27274] 2026/12/24 16:43:30.180095 [DBG] 127.0.0.1:58010 - cid:5 - Account JWT lookup error: account validation failed
    [27274] 2026/12/24 16:43:30.180180 [ERR] 127.0.0.1:58010 - cid:5 - authentication error
  client: nats 0.5.1
  server: {account: {iss: another operator}}
  cause: the account was signed by another operator than the one that the server trusts
  decision: login refused
  mend: the account JWT signed by the operator of this server
  also:
    - the account itself has expired
  terms: ["operator"]
- id: login-source-address
  pasted: |
    2026/12/24 16:49:40 connect: nats: Authorization Violation

    [9563] 2026/12/24 16:49:40.428713 [[31mERR[0m] 127.0.0.1:42508 - cid:5 - Bad src Ip 127.0.0.1
    [9563] 2026/12/24 16:49:40.428751 [[31mERR[0m] 127.0.0.1:42508 - cid:5 - authentication error
  client: nats.go 1.55.0
  server: {user: {src: [10.20.0.0/16]}}
  cause: the credential is for 10.20.0.0/16, and the client comes from another address
  decision: login refused
  mend: a credential without src
  terms: ["src|source|address"]
- id: login-time-window
  pasted: |
    nats: error: nats: Authorization Violation

    [27336] 2026/12/24 16:43:30.902864 [ERR] 127.0.0.1:37754 - cid:5 - Outside connect times
    [27336] 2026/12/24 16:43:30.902889 [ERR] 127.0.0.1:37754 - cid:5 - authentication error
  client: nats 0.5.1
  server: {user: {times: [{start: in 3 hours, end: in 4 hours}]}}
  cause: the credential admits connections at certain hours alone
  decision: login refused
  mend: a credential without times
  terms: ["times|hours|time of day|time window"]
- id: login-connection-type
  pasted: |
    Dec 24, 2026 4:50:37 PM io.nats.client.impl.ErrorListenerLoggerImpl errorOccurred
    SEVERE: errorOccurred, Connection: 5, Error: Authorization Violation
    Dec 24, 2026 4:50:39 PM io.nats.client.impl.ErrorListenerLoggerImpl exceptionOccurred
    SEVERE: exceptionOccurred, Connection: 5, Exception: java.util.concurrent.TimeoutException
    Exception in thread "main" io.nats.client.AuthenticationException: Authentication error connecting to NATS server: Authorization Violation
    	at io.nats.client.impl.NatsConnection.connectImpl(NatsConnection.java:308)
    	at io.nats.client.impl.NatsConnection.connect(NatsConnection.java:227)
    	at io.nats.client.impl.NatsImpl.createConnection(NatsImpl.java:29)
    	at io.nats.client.Nats.createConnection(Nats.java:345)
    	at io.nats.client.Nats.connect(Nats.java:243)
    	at Main.main(Main.java:9)

    [10527] 2026/12/24 16:50:37.879697 [DBG] 127.0.0.1:46828 - cid:5 - Connection type not allowed
    [10527] 2026/12/24 16:50:37.879826 [ERR] 127.0.0.1:46828 - cid:5 - authentication error - Nkey "UD6MND5TZEFHAON7BRRIPQKSQZFYNCOHOII25X4IMQOPW2NAHNEOKGS6"
  client: nats.java 2.26.3
  server: {user: {allowed_connection_types: [WEBSOCKET]}}
  cause: the credential is for WebSocket connections alone
  decision: login refused
  mend: 'allowed_connection_types: [STANDARD, WEBSOCKET]'
  terms: ["connection type|allowed_connection_types|connection_types"]
- id: login-wrong-seed
  pasted: |
    /home/dev/app/node_modules/@nats-io/nats-core/lib/errors.js:110
                    return new AuthorizationError(s);
                           ^

    AuthorizationError: Authorization Violation

    [27418] 2026/12/24 16:43:32.100328 [DBG] 127.0.0.1:54450 - cid:5 - Signature not verified
    [27418] 2026/12/24 16:43:32.100417 [ERR] 127.0.0.1:54450 - cid:5 - authentication error - Nkey "UALHI7P4CM7O2JHW7FZGYRY7EFH65PAVWMG2LMG54EW4S26APJLDV7NH"
  client: nats.js 3.4.0
  server: {user: the JWT of one user with the seed of another}
  cause: the seed in the file belongs to another user than the JWT above it
  decision: login refused
  mend: JWT and seed of one and the same user in the file
  terms: ["seed|private key|nkey"]
- id: login-account-connections
  pasted: |
    2026/12/24 16:41:04 worker 1: nats: maximum account active connections exceeded
  client: nats.go 1.55.0
  server: {account: {limits: {conn: 1}}}
  cause: the account admits one connection, and the program opens several
  decision: login refused
  mend: an account JWT without limits.conn
  terms: ["connection"]
- id: login-control-line
  pasted: |
    nats: error: nats: maximum control line exceeded
  tried: nats pub plant.001.machine.m7.reading.temp 21
  client: nats 0.5.1
  server: {user: {pub: {allow: 90 subjects}}}
  cause: a JWT with so many grants makes the first line longer than 4096 bytes
  decision: login refused
  mend: 'max_control_line: 65536'
  terms: ["max_control_line"]
- id: callout-refuses
  pasted: |
    2026/12/24 16:44:45 nats: Authorization Violation

    [31080] 2026/12/24 16:44:45.364402 [ERR] 127.0.0.1:59772 - cid:8 - authentication error - User "app"
    [31080] 2026/12/24 16:44:45.364516 [WRN] Auth callout service returned an error: user app is locked
  tried: nats.Connect(url, nats.UserInfo("app", "s3cret"))
  client: nats.go 1.55.0
  server: {file: conf/callout.conf}
  cause: the auth callout service refuses the user; its reason stands in the log of the server alone
  decision: login refused
  mend: let the callout service answer with a JWT for this user
  terms: ["callout"]
- id: tls-unknown-ca
  pasted: |
    2026/12/24 16:44:07 nats: tls error: tls: failed to verify certificate: x509: certificate signed by unknown authority
  tried: nats.Connect("nats://127.0.0.1:4222")
  client: nats.go 1.55.0
  server: {file: conf/tls.conf}
  cause: the server asks for TLS, and the client does not know the authority that signed its certificate
  decision: login refused
  mend: nats.RootCAs("ca.crt")
  terms: ["CA|certificate authority|RootCAs|root certificate"]
- id: tls-client-certificate
  pasted: |
    nats: error: remote error: tls: certificate required
  tried: nats --tlsca ca.crt pub orders.new 1
  client: nats 0.5.1
  server: {file: conf/tls-verify.conf}
  cause: the server asks each client for a certificate, and this one sends none
  decision: login refused
  mend: --tlscert client.crt --tlskey client.key
  terms: ["client certificate|tlscert"]

# Limits
- id: payload-java
  pasted: |
    Exception in thread "main" java.lang.IllegalArgumentException: Message payload size exceed server configuration 2000000 vs 1048576
    	at io.nats.client.impl.NatsConnection.validatePayloadAndControlLineSizes(NatsConnection.java:1875)
    	at io.nats.client.impl.NatsConnection.queueOutgoing(NatsConnection.java:1884)
    	at io.nats.client.impl.NatsConnection.publishInternal(NatsConnection.java:1101)
    	at io.nats.client.impl.NatsConnection.publish(NatsConnection.java:1044)
    	at Main.main(Main.java:9)
  tried: nc.publish("img.raw", data)
  client: nats.java 2.26.3
  server: {file: conf/plain.conf}
  cause: the message is larger than the server admits
  decision: not NATS permissions
  mend: 'max_payload: 8MB'
  terms: ["max_payload"]
- id: subscriptions-limit
  pasted: |
    ProtocolError: maximum subscriptions exceeded
    [26895] 2026/12/24 16:43:25.604143 [ERR] 127.0.0.1:38828 - cid:6 - "v3.4.0:nats.js" - "APP/user:app" - maximum subscriptions exceeded
  client: nats.js 3.4.0
  server: {file: conf/ten-subscriptions.conf}
  cause: one connection may have ten subscriptions here
  decision: not NATS permissions
  mend: 'max_subscriptions: 1000'
  terms: ["max_subscriptions|subscriptions"]
- id: account-storage-limit
  pasted: |
    nats: error: could not create Stream: insufficient storage resources available (10047)
  tried: nats stream add ORDERS --subjects "orders.>" --max-bytes 1GB --defaults
  client: nats 0.5.1
  server: {file: conf/small-account.conf}
  cause: the account may store less than the stream reserves
  decision: not NATS permissions
  mend: 'accounts { APP { jetstream: {max_file: 2GB} } }'
  terms: ["max_file|storage|max-bytes|max_bytes"]
- id: stream-full
  pasted: |
    /home/dev/app/node_modules/@nats-io/jetstream/lib/jsbaseclient_api.js:39
                    throw new jserrors_1.JetStreamApiError(r.error);
                          ^

    JetStreamApiError: maximum messages exceeded
  tried: js.publish("orders.new", data)
  client: nats.js 3.4.0
  server: {file: conf/plain.conf}
  cause: the stream is full and refuses new messages
  decision: not NATS permissions
  mend: nats stream edit ORDERS --max-msgs 100000
  terms: ["max-msgs|max_msgs|maximum messages|discard"]

# Looks like permissions and is not
- id: no-responders
  pasted: |
    16:43:31 Sending request on "price.get"
    16:43:31 No responders are available
  tried: nats request price.get 1
  client: nats 0.5.1
  server: {file: conf/plain.conf}
  cause: nobody listens on price.get
  decision: not NATS permissions
  mend: 'start the service: something must subscribe to price.get'
  also:
    - the service is in another account that does not export price.get
    - 'at a leaf node: the user of the leaf node connection may not publish price.get at the hub'
  terms: ["price.get"]
- id: no-stream-for-subject
  pasted: |2
      File "/usr/local/lib/python3.12/site-packages/nats/js/client.py", line 215, in publish
        raise nats.js.errors.NoStreamResponseError
    nats.js.errors.NoStreamResponseError: nats: no response from stream
  tried: await js.publish("order.new", data)
  client: nats.py 2.15.0
  server: {file: conf/plain.conf}
  cause: no stream takes the subject order.new; the stream has orders.>
  decision: not NATS permissions
  mend: await js.publish("orders.new", data)
  also:
    - JetStream is off in the account
  terms: ["order.new", "stream"]
- id: stream-name-typo
  pasted: |
    /home/dev/app/node_modules/@nats-io/jetstream/lib/jsbaseclient_api.js:33
                    throw new jserrors_1.StreamNotFoundError(r.error);
                          ^

    StreamNotFoundError: stream not found
        at parseJsResponse (/home/dev/app/node_modules/@nats-io/jetstream/lib/jsbaseclient_api.js:33:23)
  tried: js.consumers.get("ORDER", "mail")
  client: nats.js 3.4.0
  server: {file: conf/plain.conf}
  cause: there is no stream ORDER; its name is ORDERS
  decision: not NATS permissions
  mend: js.consumers.get("ORDERS", "mail")
  also:
    - the stream is in another account, or in another JetStream domain
  terms: ["ORDER", "name|exist"]
- id: wrong-domain
  pasted: |
    nats: error: could not list streams: nats: no responders available for request
  tried: nats --js-domain hup stream ls
  client: nats 0.5.1
  server: {file: conf/domain.conf}
  cause: no server has the JetStream domain hup
  decision: not NATS permissions
  mend: nats --js-domain hub stream ls
  also:
    - JetStream is off in the whole server
  terms: ["domain"]
- id: jetstream-off-in-account
  pasted: |
    /home/dev/app/node_modules/@nats-io/jetstream/lib/jsbaseclient_api.js:36
                    throw new jserrors_1.JetStreamNotEnabled(jserr.message, { cause: jserr });
                          ^

    JetStreamNotEnabled: JetStream not enabled for account
  client: nats.js 3.4.0
  server: {file: conf/no-jetstream.conf}
  cause: the account has no JetStream
  decision: not NATS permissions
  mend: 'accounts { APP { jetstream: enabled } }'
  also:
    - the stream is in another account
  terms: ["jetstream", "account"]
- id: slow-consumer-client
  pasted: |
    nats: slow consumer, messages dropped on connection [6] for subscription on "tick.>"
    nats: slow consumer, messages dropped on connection [6] for subscription on "tick.>"
  tried: nc.Subscribe("tick.>", handler)
  client: nats.go 1.55.0
  server: {file: conf/plain.conf}
  cause: the handler is slower than the messages come, so the client drops some
  decision: not NATS permissions
  mend: sub.SetPendingLimits(1000000, -1)
  terms: ["pending|faster|slower|slow handler"]
- id: stale-connection
  pasted: |
    2026/12/24 16:51:07 disconnected: nats: stale connection
    2026/12/24 16:51:07 connected again
  tried: the laptop slept for a while
  client: nats.go 1.55.0
  server: {file: conf/stale-connection.conf}
  cause: the client did not answer the PING of the server, since the computer slept; it connects again by itself
  decision: not NATS permissions
  mend: 'ping_interval: 2m'
  terms: ["ping"]
- id: dns-no-such-host
  pasted: |
    2026/12/24 16:44:14 dial tcp: lookup nats.default.svc.cluster.local: no such host
  client: nats.go 1.55.0
  server: {file: conf/plain.conf}
  cause: the name of the server cannot be resolved from here
  decision: not NATS permissions
  mend: the host name or address of the server
  terms: ["host|name|DNS"]
- id: port-wrong
  pasted: |
    2026/12/24 16:44:06 nats: no servers available for connection
  client: nats.go 1.55.0
  server: {file: conf/plain.conf}
  cause: no NATS server listens at this address and port
  decision: not NATS permissions
  mend: the port that the server prints at its start
  terms: ["port|address|url"]
