# A chat in the browser. Anybody can copy a credential out of a page, so it allows little and expires soon.
#
#   cotalctl apply browser.yaml
#   cotalctl mint browser --set user=alice --set room=lobby -o alice.creds
#   cotalctl broker run --websocket 127.0.0.1:8080
policy: site
profiles:
  browser:
    subscribe: rooms.{room}.>
    request: chat.say.{room}.{user}       # the subject tells the service who speaks, and where
    connection_types: websocket
    max_payload: 4KiB
    max_subscriptions: 20
    expires: 1h
  chat:
    serve: chat.say.*.*
    publish: rooms.>
tests:
  browser.alice:
    params: {room: lobby}
    can: [subscribe rooms.lobby.>, request chat.say.lobby.alice]
    cannot: [subscribe rooms.staff.>, request chat.say.lobby.bob]
