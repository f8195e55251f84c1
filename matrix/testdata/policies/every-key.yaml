# What the other examples leave out.
policy: every
streams:
  JOBS: {subjects: [jobs.>, more.>], replicas: 1}
  COPY: {mirror: JOBS}
  BOTH: {subjects: both.>, sources: JOBS}
  LATER: {subjects: later.>, allow_msg_schedules: true}
buckets:
  rooms:
  far: {domain: hub, manage: false}
objects:
  files: {ttl: 1h}
profiles:
  root:
    admin: true
  worker:
    consume:
      - {stream: JOBS, filter: [jobs.a, more.>]}
      - {stream: BOTH, create: false}
      - {stream: COPY, filter: jobs.a, create: false}
    read: JOBS
  member:
    params: {rooms: list, site: dotted, id: "[0-9a-f]{12}"}
    subscribe: ["rooms.{rooms}.*", "{id}.in"]
    request: ask.{site}.now
    kv: {bucket: rooms, keys: "{rooms}.>"}
    consume: {stream: LATER, filter: "later.{rooms}.>", consumer: "m__{id}__{rooms}"}
    inbox: replies.{id}
    source_networks: 10.0.0.0/8
  legacy:
    request: ask.me
    kv: {bucket: far, do: [read, write]}
    inbox: shared
  desk:
    serve: {subject: ask.>, askers: _INBOX_other}
  keeper:
    inspect: [names, JOBS]
    read: {stream: BOTH, filter: jobs.>}
    manage:
      - {stream: JOBS, do: [purge, update, restore]}
      - {object: files, do: delete}
    rows:
      - {api: CONSUMER.PAUSE.JOBS.worker}
