(ns knossos.competition
  "A STAND-IN, not Knossos: its analysis of a small history, by keeping every state that is possible
  with what has taken effect of the operations that are open (Lowe's just-in-time linearization)."
  (:require [clojure.set :as set]
            [knossos.model :refer [inconsistent?]])
  (:import (knossos.model Model)))

(defn- completed
  "Each beginning with what its end says, and without what failed."
  [history]
  (first
    (reduce (fn [[done ends] {:keys [process type] :as event}]
              (if (= type :invoke)
                (let [end (ends process)]
                  [(case (:type end)
                     :fail done
                     :ok   (conj done (assoc event :value (:value end)))
                     (conj done event))
                   (dissoc ends process)])
                [(if (= type :fail) done (conj done event)) (assoc ends process event)]))
            [() {}]
            (reverse history))))

(defn- closure [open configurations]
  (loop [all configurations, fresh configurations]
    (let [next  (set (for [[model done] fresh
                           [process event] open
                           :when (not (contains? done process))
                           :let [after (.step ^Model model event)]
                           :when (not (inconsistent? after))]
                       [after (conj done process)]))
          fresh (set/difference next all)]
      (if (empty? fresh) all (recur (into all fresh) fresh)))))

(defn analysis [model history _options]
  (loop [open {}, configurations #{[model #{}]}, [event & more] (completed history)]
    (let [{:keys [process type]} event]
      (case type
        nil     {:valid? true, :analyzer :stand-in}
        :invoke (recur (assoc open process event) configurations more)
        :info   (recur open configurations more)
        :ok     (let [left (set (for [[state done] (closure open configurations)
                                      :when (contains? done process)]
                                  [state (disj done process)]))]
                  (if (empty? left)
                    {:valid? false, :op event, :analyzer :stand-in}
                    (recur (dissoc open process) left more)))))))
