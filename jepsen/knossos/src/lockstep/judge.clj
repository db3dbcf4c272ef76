(ns lockstep.judge
  "lein run -- [--model MODEL] [--init VALUE] [--time-limit SECONDS] FILE...

  Asks Knossos whether the registers of each file are linearizable, or Elle, for the model list-append,
  whether its transactions are strictly serializable. Prints a map for each file. Exit: 0 valid, 1 invalid, 2
  unknown, 3 bad input, or no such judge here. Both are looked for when they are needed, not before."
  (:require [clojure.edn :as edn]
            [clojure.java.io :as io]
            [lockstep.history :as history]))

(defn- find-judge [name symbol]
  (try (requiring-resolve symbol)
       (catch java.io.FileNotFoundException _
         (throw (ex-info (str name " or one of its dependencies is not on the class path. "
                              "Run: cd jepsen/knossos && lein deps")
                         {})))))

(defn- worst [verdicts]
  (cond (some false? verdicts)       false
        (every? true? verdicts)      true
        :else                        :unknown))

(defn- now-ms [] (quot (System/nanoTime) 1000000))

(defn- analyze-object
  "Knossos's result for one object, or :unknown at the deadline. The search first runs without the
  unobserved indeterminate writes. An invalid result of that search is final unless such a write can
  have an indirect effect: as the cause of a failed compare-and-set, or inside a longer value."
  [analysis model events deadline]
  (let [search  (fn [events]
                  (let [left (- deadline (now-ms))]
                    (if (pos? left)
                      (analysis model events {:time-limit left})
                      {:valid? :unknown, :cause :timeout})))
        smaller (history/without-unobserved events)
        result  (search smaller)]
    (if (and (false? (:valid? result))
             (not= (count smaller) (count events))
             (some (comp #{:missed :append :txn} :f) events))
      (search events)
      result)))

(defn- judge-registers
  "Stops at the first invalid object. Each object first gets an equal share of half the time, so that
  one hard object cannot hide a violation in another; the undecided ones share the rest."
  [file initial limit-ms]
  (let [analysis (find-judge "Knossos" 'knossos.competition/analysis)
        model    (requiring-resolve 'lockstep.models/model)
        objects  (history/objects file)
        deadline (+ (now-ms) limit-ms)
        share    (quot limit-ms (* 2 (max 1 (count objects))))
        pass     (fn [results deadline-of]
                   (reduce (fn [results [key events]]
                             (cond (some (comp false? :valid?) (vals results)) (reduced results)
                                   (true? (:valid? (results key)))             results
                                   :else (assoc results key
                                                (assoc (analyze-object analysis (model key initial)
                                                                       events (deadline-of))
                                                       :object key))))
                           results
                           objects))
        results  (-> (sorted-map)
                     (pass #(+ (now-ms) share))
                     (pass (constantly deadline))
                     vals)
        verdict  (worst (map :valid? results))]
    (merge {:judge :knossos, :valid? verdict, :objects (count objects)}
           (cond (not-any? #(= :ok (:type %)) (mapcat val objects))
                 {:valid? :unknown, :cause :no-completed-operation}

                 (not (true? verdict))
                 (select-keys (first (filter #(= verdict (:valid? %)) results))
                              [:object :op :previous-ok :cause :analyzer])))))

(defn- read-events [file]
  (with-open [in (java.io.PushbackReader. (io/reader file))]
    (into [] (take-while some?) (repeatedly #(edn/read {:eof nil} in)))))

(defn- indexed-history
  "The events as a jepsen.history with both of its lazy indexes built: by :index, and from invocation to
  completion. Elle would build them on first use, inside a fold, and that nested fold deadlocks when
  the thread pool is small."
  [events]
  (if-let [history (try (requiring-resolve 'jepsen.history/history)
                        (catch java.io.FileNotFoundException _ nil))] ; Elle before 0.1.6
    (let [indexed (history events)]
      (when-let [event (first indexed)]
        ((requiring-resolve 'jepsen.history/get-index) indexed (:index event)))
      ((requiring-resolve 'jepsen.history/ensure-pair-index) indexed))
    events))

(defn- judge-lists [file limit-ms]
  (let [check  (find-judge "Elle" 'elle.list-append/check)
        events (indexed-history (read-events file))
        task   (future (check {:consistency-models [:strict-serializable]} events))
        result (deref task limit-ms {:valid? :unknown, :cause :timeout})]
    (future-cancel task)
    (merge {:judge :elle} (select-keys result [:valid? :anomaly-types :not :cause :analyzer]))))

(defn- time-limit-ms [text]
  (let [seconds (parse-double text)]
    (when-not (and seconds (<= 0 seconds 1e9))
      (throw (ex-info (str "--time-limit takes a number of seconds, not " (pr-str text)) {})))
    (long (* 1000 seconds))))

(defn run
  "The exit status."
  [arguments]
  (let [[options files] (loop [options {} [name value & more :as all] arguments]
                          (if (contains? #{"--model" "--init" "--time-limit"} name)
                            (recur (assoc options name value) more)
                            [options all]))
        initial         (get options "--init" "nil")
        initial         (if (= initial "nil") :nothing initial)
        lists?          (= "list-append" (get options "--model"))
        limit-ms        (time-limit-ms (or (get options "--time-limit")
                                           (System/getenv "LOCKSTEP_TIME_LIMIT")
                                           "60"))
        verdicts        (doall
                          (for [file files]
                            (let [result (if lists?
                                           (judge-lists file limit-ms)
                                           (judge-registers file initial limit-ms))]
                              (prn (assoc result :file (.getName (io/file file))))
                              (:valid? result))))]
    (when (empty? files) (throw (ex-info "no history file was given" {})))
    (case (worst verdicts) true 0, false 1, 2)))

(defn -main [& arguments]
  ;; Knossos and Elle log to System.out. Standard output, which *out* keeps, is for the results.
  (System/setOut System/err)
  ;; An exception that nobody catches would end with 1, which says "invalid".
  (let [status (try (run arguments)
                    (catch Throwable problem
                      (binding [*out* *err*]
                        (doseq [cause (take-while some? (iterate ex-cause problem))]
                          (println (or (ex-message cause) (str cause)))))
                      3))]
    (flush)
    (shutdown-agents)
    (System/exit status)))
