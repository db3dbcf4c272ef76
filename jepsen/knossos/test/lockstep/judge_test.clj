(ns lockstep.judge-test
  "The same with Knossos and Elle (lein test) and with their stand-ins (tests/e2e/sim/knossos_test)."
  (:require [clojure.edn :as edn]
            [clojure.string :as string]
            [clojure.test :refer [deftest is testing]]
            [lockstep.history :as history]
            [lockstep.judge :as judge]))

(defn- golden [name] (str "test/golden/" name))

(deftest histories-become-what-knossos-takes
  (doseq [name ["registers" "transactions"]]
    (is (= (edn/read-string (slurp (golden (str name ".edn"))))
           (history/objects (golden (str name ".jsonl"))))
        name)))

(defn- verdict
  "[exit status, the maps that were printed]"
  [& arguments]
  (let [status (atom nil)
        words  (with-out-str (reset! status (judge/run arguments)))]
    [@status (mapv edn/read-string (string/split-lines words))]))

(deftest verdicts-are-told-by-a-map-and-by-the-exit-status
  (testing "registers"
    (let [[status [result]] (verdict (golden "registers.jsonl"))]
      (is (= 0 status))
      (is (= [:knossos true 2 "registers.jsonl"] ((juxt :judge :valid? :objects :file) result))))
    (let [[status [result]] (verdict (golden "stale.jsonl"))]
      (is (= 1 status))
      (is (= [false "x" :read :nothing]
             [(:valid? result) (:object result) (:f (:op result)) (:value (:op result))]))))
  (testing "a register without a name"
    (is (= 1 (first (verdict (golden "nameless.jsonl"))))))
  (testing "what a failed compare-and-set saw is not lost"
    (is (= 1 (first (verdict (golden "missed.jsonl"))))))
  (testing "strings begin as they are told to"
    (is (= 0 (first (verdict "--model" "kv" "--init" "" (golden "strings.jsonl")))))
    (is (= 1 (first (verdict (golden "strings.jsonl"))))))
  (testing "transactions see one state of all keys"
    (is (= 0 (first (verdict "--model" "multi-register" (golden "transactions.jsonl"))))))
  (testing "lists"
    (is (= 0 (first (verdict "--model" "list-append" (golden "lists.edn")))))
    (is (= 1 (first (verdict "--model" "list-append" (golden "skewed_lists.edn"))))))
  (testing "the worst of several files counts"
    (let [[status results] (verdict (golden "stale.jsonl") (golden "registers.jsonl"))]
      (is (= 1 status))
      (is (= [false true] (map :valid? results))))))

(deftest an-indeterminate-cas-may-have-succeeded
  (is (= 0 (first (verdict (golden "indeterminate_cas.jsonl"))))))

(deftest an-unobserved-write-can-explain-a-failed-cas
  (is (= 0 (first (verdict (golden "unobserved_write.jsonl"))))))

(deftest a-history-without-a-completed-operation-is-unknown
  (let [[status [result]] (verdict (golden "incomplete.jsonl"))]
    (is (= [2 :no-completed-operation] [status (:cause result)]))))

(deftest the-time-limit-gives-unknown
  (let [[status [result]] (verdict "--time-limit" "0" (golden "stale.jsonl"))]
    (is (= [2 :timeout] [status (:cause result)]))))

(deftest an-aborted-read-is-found-without-a-deadlock
  (is (= 1 (first (verdict "--model" "list-append" "--time-limit" "60"
                           "../../tests/data/histories/list-append/la-n100-c5-e.edn")))))

(deftest bad-input-is-no-verdict
  (is (thrown? Exception (judge/run [])))
  (is (thrown? Exception (judge/run ["test/golden/no such file"])))
  (is (thrown? Exception (judge/run [(golden "lists.edn")]))))
