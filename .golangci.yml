version: "2"
linters:
  enable:
    - copyloopvar
    - errorlint
    - gosec
    - misspell
    - nolintlint
    - revive
    - sloglint
    - thelper
    - usetesting
  settings:
    misspell:
      ignore-rules: [exportfs]
    nolintlint:
      require-explanation: true
      require-specific: true
    revive:
      rules:
        - name: exported
          arguments: [disableStutteringCheck]
        - name: package-comments
    usetesting:
      os-mkdir-temp: false # a socket's path has 107 bytes, and t.TempDir's may be longer
    staticcheck:
      checks: [all, -QF1001, -QF1008, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022] # QF1008: the embedded part is named on purpose; ST10: revive's
    thelper:
      test: {begin: false}
      benchmark: {begin: false}
      tb: {name: false, begin: false}
    sloglint:
      static-msg: true
    gosec:
      excludes:
        - G104 # errcheck looks after that, with more sense
        - G115 # conversions between sizes of integers: ports and lengths that were checked
        - G204 # running programs is what the installer and the packer are for
        - G304 # reading files whose names are computed, likewise
        - G301 # modes of what belongs to an operating system's tree are as others expect them
        - G302 # likewise
        - G404 # random numbers only spread requests over time; keys are made by crypto/rand
        - G306 # likewise
        - G702 # G204, found by following the data
        - G703 # G304, likewise
  exclusions:
    presets: [std-error-handling]
    rules:
      - path: _test\.go
        linters: [gosec, errcheck]
      - path: cli/guess\.go
        linters: [gosec]
        text: G101 # the hints name the field password
      - path: inventory/.*\.go
        linters: [revive]
        text: exported method .*\.Validate
formatters:
  enable: [gofumpt, gci]
  settings:
    gci:
      sections: [standard, default, prefix(github.com/clustervision/luna)]
