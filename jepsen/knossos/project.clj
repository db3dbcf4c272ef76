; Knossos and Elle, asked by lockstep-check --knossos (../README.md).
(defproject lockstep/judge "0.1.0"
  :description "Checks Lockstep's histories with Knossos and Elle"
  :license {:name "MIT"}
  :dependencies [[org.clojure/clojure "1.11.1"]
                 [org.clojure/data.json "2.4.0"]
                 [knossos "0.3.11"]
                 [elle "0.2.2"]
                 ; elle.txn requires unilog, but Elle declares it only in its :dev profile.
                 [spootnik/unilog "0.7.32"]]
  :main lockstep.judge
  :jvm-opts ["-Xmx4g" "-Djava.awt.headless=true"])
