(ns lockstep.models
  "What a register may do, for Knossos to search with. Its own models know neither :missed nor :append,
  and take a read of nil for one that nobody knows."
  (:require [knossos.model :as model])
  (:import (knossos.model Model)))

(defn- after
  "The value that is there next; nil: it cannot have happened."
  [now f value]
  (case f
    :read   (when (= now value) now)
    :write  value
    :append (str (when-not (= now :nothing) now) value)
    :cas    (let [[from to] value] (when (= now from) to))
    :missed (when-not (= now value) now)))

(defn- refuse [now f value]
  (model/inconsistent (str f " " (pr-str value) " is not possible when the value is " (pr-str now))))

(defrecord Register [now]
  Model
  (step [_ {:keys [f value]}]
    (if-let [to (after now f value)] (Register. to) (refuse now f value))))

(defrecord Registers [by-key initial]
  Model
  (step [this {:keys [value]}]
    (reduce (fn [registers [f k v]]
              (let [now (get (:by-key registers) k initial)]
                (if-let [to (after now f v)]
                  (assoc-in registers [:by-key k] to)
                  (reduced (refuse now f v)))))
            this
            value)))

(defn model
  "Of the object with this key (see lockstep.history/objects)."
  [key initial]
  (if (= key :all) (Registers. {} initial) (Register. initial)))
