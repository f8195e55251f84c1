endpoint: com.acme.dice
commands: [{name: roll}]
