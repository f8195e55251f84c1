# yaml-language-server: $schema=./contract.schema.json
# An overlay: it adds to a contract that ships with cotalctl and changes nothing of it. Check it with: cotalctl matrix check DIR
# Every section but "contract" and "extends" may be left out, and so may every other file.

contract: acme
extends: cotal-v0.5

subjects:
  X: "com_example.{space}"        # a root of your own: nothing of an overlay stores subjects below the base's

grammars:                         # those of the base can be used too
  buildId:
    token: "[a-z0-9]{1,32}"
    hint: "1 to 32 of a-z 0-9"

kinds:                            # record kinds, named below a domain of yours; the base's record-writer and readers carry them
  com.example.build:
    key: "com_example_build.{endpoint}.{buildId}"       # its own name as one token first: dots become '_'
    split: true                   # a spec half and a status half
    readable: true                # by callers, through the read mediator
    cite: "§1 Builds"

topologies:                       # in which account of the base your resources and profiles stand; left out: as their account: says
  split:
    place:
      BUILDLOG: space             # "authority" and "callout" are closed to overlays

residuals:                        # what a compromised holder of your rows can still do; those of the base can be named too
  LOG-FLOOD:
    who: a builder
    can: fill its log until the stream's limit drops the oldest lines
    bound: one stream; the limit     # of a residual that places bytes through the server's answers: deputy: [ack]; see docs/audit.md
    cite: "§2 Logs"
