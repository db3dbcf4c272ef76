(ns lockstep.history
  "Histories of registers as lockstep-check writes them (docs/testing/checker.md, jsonl), made into what
  Knossos takes: a vector of events for each object.

  To Knossos, nil means that nobody knows; so a key that is not there holds :nothing. A process has one
  operation open at a time, and none after one whose end nobody saw: the numbers are given out anew. What
  failed never happened and is left out. But a compare-and-set that found another value is no failure: it
  has seen that the value was not the expected one, and goes on as :missed."
  (:require [clojure.data.json :as json]
            [clojure.java.io :as io]))

(defn- held [value] (if (nil? value) :nothing (str value)))

(defn- conditional [matched from to]
  (if (false? matched) [:missed from] [:cas [from to]]))

(defn- accesses
  "What a transaction does. Of one that may not have happened, nobody knows what it saw."
  [steps happened?]
  (vec (for [[what key value] steps
             :when (case what
                     "write" true
                     "read" happened?
                     "skip" false)]
         [(keyword what) key (held value)])))

(defn- action
  "[:f :value] of an operation; nil: it says nothing."
  [{:strs [kind value expected matched known outcome] steps "accesses"}]
  (let [happened? (= outcome "ok")
        ;; Without a response the client cannot know that the comparison failed.
        matched   (when happened? matched)]
    (case kind
      "read" (when (and happened? (not (false? known))) [:read (held value)])
      "write" [:write (held value)]
      "append" [:append (str value)]
      "cas" (conditional matched (held expected) (held value))
      "acquire" (conditional matched :nothing "held")
      "release" (conditional matched "held" :nothing)
      "txn" (let [steps (accesses steps happened?)]
              (when (or happened? (some #(= :write (first %)) steps)) [:txn steps])))))

(defn- operation [line]
  (let [{:strs [kind key call return outcome]} line]
    (when-not (or (#{"unit" "commit"} kind) (= outcome "fail"))
      (when-let [[f value] (action line)]
        {:key key, :f f, :value value, :call call, :return (when (= outcome "ok") return)}))))

(defn- with-processes
  "Each operation gets the process that has been idle for longest, or a new one."
  [operations]
  (first
    (reduce (fn [[done idle processes] {:keys [call return] :as o}]
              (let [[since number :as longest] (first idle)
                    is-free (and longest (< since call))
                    process (if is-free number processes)
                    others  (if is-free (disj idle longest) idle)]
                [(conj done (assoc o :process process))
                 (if return (conj others [return process]) others)
                 (if is-free processes (inc processes))]))
            [[] (sorted-set) 0]
            (sort-by :call operations))))

(defn- events
  "At equal moments beginnings come first: such operations are concurrent. What nobody saw end comes last."
  [operations]
  (->> (with-processes operations)
       (mapcat (fn [{:keys [call return] :as o}]
                 (let [event (select-keys o [:process :f :value])]
                   [[[call 0] (assoc event :type :invoke)]
                    [[(or return Long/MAX_VALUE) 1] (assoc event :type (if return :ok :info))]])))
       (sort-by first)
       (map-indexed (fn [i [_ event]] (assoc event :index i)))
       vec))

(defn without-unobserved
  "The events of one register without the indeterminate writes whose value no operation read or
  expected. Such a write may never have happened, so if the rest is linearizable, the whole is. Each
  of them doubles the search space of Knossos."
  [events]
  (let [observed (set (keep (fn [{:keys [f value]}]
                              (case f :read value, :cas (first value), nil))
                            events))
        dropped  (set (for [{:keys [type f value process]} events
                            :when (and (= type :info)
                                       (#{:write :cas} f)
                                       (not (observed (if (= f :cas) (second value) value))))]
                        process))
        ;; An indeterminate operation is the last one of its process.
        invoked  (into {} (for [{:keys [type process index]} events
                                :when (= type :invoke)]
                            [process index]))]
    (->> events
         (remove (fn [{:keys [process index]}]
                   (and (dropped process) (>= index (invoked process)))))
         (map-indexed (fn [i event] (assoc event :index i)))
         vec)))

(defn objects
  "Events by key; where there are transactions, all are one object, by the key :all."
  [file]
  (let [operations (with-open [in (io/reader file)]
                     (into [] (comp (remove empty?) (map json/read-str) (keep operation))
                           (line-seq in)))
        by-key     (if (some #(= :txn (:f %)) operations)
                     {:all operations}
                     (group-by #(str (:key %)) operations))]
    (into (sorted-map) (update-vals by-key events))))
