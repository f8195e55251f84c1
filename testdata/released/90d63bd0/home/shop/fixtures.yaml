epoch: "2026-01-01"
credentials:
- {name: writer-two-topics, profile: writer, params: {user: ann, topics: [orders, returns]}, cite: "§2 Events"}
tables:
- {name: topics, like: writer-two-topics, lists: [topics], text: "topic{n}", counts: [0, 10], spaces: [1, 32]}
