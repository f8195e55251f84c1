# Who holds rows. "space" is a parameter of every profile.

writer:
  lifetime: 36500d
  params:
    user: user
    topics: {list: topic}

reader:
  lifetime: 36500d
  params:
    user: user
  rows:
    - {id: ALARM-WATCH, subscribe: "{P}.alarm.>"}
