// Code generated from package inbox by go test -update. DO NOT EDIT.
declare namespace API {
  interface Ack {
    state: string
    why?: string
    detail?: string
  }
  interface Alike {
    key: string
    party: string
    program: string
    count: number
    sessions: number
    cwd?: string
    host?: string
    expires?: number
  }
  interface Answer {
    id: string
    option?: string
    text?: string
    seen?: string
    ticked?: boolean
  }
  interface Block {
    kind?: string
    text?: Part[]
  }
  interface Choice {
    command: string
    more?: boolean
    also?: string
    scope: string
    would: number
  }
  interface File {
    path: string
    text?: Part[]
  }
  interface FileChange {
    verb: string
    path: string
    blocks?: Block[]
  }
  interface Group {
    key: string
    party: string
    program: string
    count: number
    sessions: number
    cwd?: string
    host?: string
    expires?: number
    members?: Request[]
  }
  interface GroupSent {
    sent: number
    refused?: Record<string, Problem>
  }
  interface History {
    time: number
    rows?: Row[]
    next?: string
    matched: number
    total: number
    rules: number
    people: number
    nobody: number
    hasty: number
    sessions?: Option[]
    parties?: string[]
    owners?: string[]
  }
  interface May {
    allow?: boolean
    deny?: boolean
    choose?: boolean
    write?: boolean
    rule?: boolean
    stop?: boolean
    pause?: boolean
    resume?: boolean
  }
  interface Me {
    name: string
    party: string
    anonymous?: boolean
    no_events?: boolean
    hasty?: number
  }
  interface Moment {
    at: number
    what: string
    by?: string
    option?: string
    why?: string
    mine?: boolean
    used?: boolean
  }
  interface Name {
    kind: string
    text: string
  }
  interface Now {
    time: number
    me: Me
    revision: string
    count: number
    dangerous?: Row[]
    single?: Row[]
    alike?: Alike[]
    rules: number
    by_rules: number
    sessions?: Working
  }
  interface Offer {
    time: number
    note?: string
    total: number
    choices: Choice[]
  }
  interface Option {
    id: string
    label: string
  }
  interface Outcome {
    at: number
    via: string
    by?: string
    option?: string
    reason?: string
  }
  interface Part {
    text?: string
    danger?: boolean
    label?: string
    cut?: boolean
  }
  interface Problem {
    error: string
    detail: string
  }
  interface Request {
    key: string
    state: string
    command?: Part[]
    hidden?: boolean
    dangerous?: boolean
    asked: number
    expires?: number
    session: string
    party: string
    title?: string
    host?: string
    outcome?: Outcome
    time: number
    kind: string
    shell?: boolean
    tool?: string
    else?: string
    seen?: string
    agent?: string
    cwd?: string
    says?: Part[]
    started?: number
    warning?: Warning
    labels?: number
    names?: Name[]
    options?: Option[]
    may: May
    files?: FileChange[]
    limit?: string
    why?: string
    alone?: string
    mine?: Tap
    timeline?: Moment[]
    before?: Step[]
  }
  interface Row {
    key: string
    state: string
    command?: Part[]
    hidden?: boolean
    dangerous?: boolean
    asked: number
    expires?: number
    session: string
    party: string
    title?: string
    host?: string
    outcome?: Outcome
  }
  interface Rule {
    key: string
    command?: string
    more?: boolean
    also?: string
    scope: string
    party: string
    title?: string
    cwd?: string
    host?: string
    by: string
    ends: number
    used: number
    remove?: boolean
    idle?: boolean
  }
  interface Rules {
    time: number
    list?: Rule[]
    by_rules: number
  }
  interface Session {
    key: string
    party: string
    title?: string
    agent?: string
    host?: string
    state: string
    since: number
    request?: string
    bars: number[]
    may: May
  }
  interface Step {
    at: number
    verb: string
    text?: Part[]
    by?: string
    file?: string
    named?: boolean
  }
  interface Tap {
    at: number
    option?: string
    state: string
    used?: boolean
  }
  interface Warning {
    kind: string
    sign: string
    question: string
    tick: string
    on?: string
  }
  interface Working {
    count: number
    list?: Session[]
  }
}
