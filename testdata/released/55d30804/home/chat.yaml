policy: chat
profiles:
  web: {expires: 36500d, publish: "chat.{user}"}
  link: {expires: 36500d, publish: news, connection_types: leafnode}
users:
  link: [kiosk]
  web: [alice, bob, cid]
