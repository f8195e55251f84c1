# The credentials last 100 years, so that the tests can log in with the stored ones.
policy: chat
streams:
  CHAT: {subjects: chat.>, max_msgs: 100}
profiles:
  web: {expires: 36500d, publish: "chat.{user}"}
users:
  web: [ann, dan, bob, cid, eve]
