(ns elle.list-append
  "A STAND-IN, not Elle: it finds no anomalies by name, only whether some order explains every list."
  (:require [knossos.competition :as competition]
            [knossos.model :refer [inconsistent]])
  (:import (knossos.model Model)))

(defrecord Lists [by-key]
  Model
  (step [this {:keys [value]}]
    (reduce (fn [lists [f k v]]
              (cond (= f :append)                     (update-in lists [:by-key k] (fnil conj []) v)
                    (nil? v)                          lists
                    (= v (get (:by-key lists) k []))  lists
                    :else                             (reduced (inconsistent (str k " was not " v)))))
            this
            value)))

(defn check [_options history] (competition/analysis (Lists. {}) history {}))
