# The second version of the policy lacks this file.
streams:
  RETURNS: {subjects: returns.>, account: OUTLET}
  SCRAP: {subjects: scrap.>}
profiles:
  clerk: {account: OUTLET, publish: returns.>}
  mailer: {consume: {stream: ORDERS, create: false}}
users:
  clerk: [carl]
